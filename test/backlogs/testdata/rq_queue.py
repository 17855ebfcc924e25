"""RQ. ../doc.go describes the environment.

The backlog: SIZE scheduled jobs are due. The scheduler queues 1,000 of them with each MULTI.
"""
import datetime
import os
import sys
import time

import redis
import rq
from rq.scheduler import RQScheduler

SIZE = int(os.environ.get("SIZE", 0))

connection = redis.Redis(os.environ.get("HOST"), int(os.environ.get("PORT", 0)))
queue = rq.Queue(connection=connection)


def numbered(number):
    with open(os.environ["LEDGER"], "a") as ledger:
        ledger.write(f"{number}\n")


def version():
    print("RQ", rq.VERSION)


def fill():
    due = datetime.datetime.now(datetime.timezone.utc)
    for first in range(0, SIZE, 500):
        with connection.pipeline(transaction=False) as pipeline:
            scheduled = {}
            for number in range(first, min(first + 500, SIZE)):
                job = queue.create_job("__main__.numbered", args=[number], status="scheduled")
                job.save(pipeline=pipeline)
                scheduled[job.id] = int(due.timestamp())
            # Queue.enqueue_at does the same, with a round trip for each job.
            pipeline.zadd(queue.scheduled_job_registry.key, scheduled)
            pipeline.execute()


def schedule():
    # The scheduler ends at any error. As the child of a worker, it would stay down for ten minutes.
    scheduler = RQScheduler([queue], connection, logging_level="ERROR")
    scheduler.prepare_registries([queue.name])
    while True:
        scheduler.enqueue_scheduled_jobs()
        time.sleep(scheduler.interval)


def work():
    # This worker sends the same requests as the usual one, but does not fork for each job.
    rq.SimpleWorker([queue], connection=connection).work(logging_level="ERROR")
    sys.exit("the worker has quit")


def check():
    left = {
        "scheduled": len(queue.scheduled_job_registry),
        "queued": len(queue),
        "failed": len(queue.failed_job_registry),
    }
    assert not any(left.values()), left


def empty():
    bulk = rq.Queue("bulk", connection=connection)
    began = time.monotonic()
    jobs = bulk.enqueue_many([rq.Queue.prepare_data("__main__.numbered", [number]) for number in range(SIZE)])
    print(f"enqueue_many of {SIZE} jobs: {time.monotonic() - began:.1f} s")
    began = time.monotonic()
    assert bulk.empty() == SIZE
    print(f"empty: {time.monotonic() - began:.1f} s")
    assert connection.exists(bulk.key, *[job.key for job in jobs]) == 0


sys.tracebacklimit = 0
{step.__name__: step for step in [version, fill, schedule, work, check, empty]}[sys.argv[1]]()
