"""A producer or a worker of Celery with its default settings. workers.go describes the protocol."""
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import celery

URL = os.environ["REDIS_URL"]
JOB_SECONDS = float(os.environ["JOB_SECONDS"])
PRODUCER_THREADS = 5

events = os.open(os.environ["EVENTS"], os.O_WRONLY)
app = celery.Celery("jobs", broker=URL)


def report(event, number):
    os.write(events, f"{event} {number}\n".encode())


@app.task(name="numbered")
def numbered(number):
    time.sleep(JOB_SECONDS)
    report("ran", number)


def produce(number):
    try:
        numbered.delay(number)
        report("queued", number)
    except Exception as error:
        print(f"job {number}: {error}", file=sys.stderr)
        report("failed", number)


if sys.argv[1:] == ["producer"]:
    with ThreadPoolExecutor(PRODUCER_THREADS) as threads:
        for line in sys.stdin:
            threads.submit(produce, int(line))
else:
    app.worker_main(["--quiet", "worker"])
