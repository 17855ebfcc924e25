"""Celery, with the store as its broker and its result backend. ../doc.go describes the environment.

The backlog: a chord of SIZE tasks, each with a result of 4 kB. The worker that finishes the last one
reads all results, and sends them to the callback in one message.
"""
import os
import sys
import warnings

import celery

SIZE = int(os.environ.get("SIZE", 0))
RESULT_BYTES = 4000
CALLBACK_ID = "sum-of-the-chord"

url = f"redis://{os.environ.get('HOST')}:{os.environ.get('PORT')}"
app = celery.Celery("chord", broker=url, backend=url)


@app.task(name="numbered")
def numbered(number):
    with open(os.environ["LEDGER"], "a") as ledger:
        ledger.write(f"{number}\n")
    return str(number).ljust(RESULT_BYTES)


@app.task(name="add_up")
def add_up(results):
    return sum(int(result) for result in results)


def version():
    import redis

    print(f"Celery {celery.__version__}, redis-py {redis.__version__}")


def fill():
    callback = add_up.s().set(task_id=CALLBACK_ID)
    celery.chord([numbered.s(number) for number in range(SIZE)], callback).delay()


def work():
    warnings.simplefilter("ignore")
    app.worker_main(["--quiet", "worker", "--pool=solo", f"--hostname={os.getpid()}", "--loglevel=ERROR"])
    sys.exit("the worker has quit")


def check():
    callback = app.AsyncResult(CALLBACK_ID)
    assert callback.result == sum(range(SIZE)), f"the callback is {callback.state}: {callback.result}"


sys.tracebacklimit = 0
{step.__name__: step for step in [version, fill, work, check]}[sys.argv[1]]()
