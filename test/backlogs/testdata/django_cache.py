"""The cache and the channel layer of Django. ../doc.go describes the environment."""
import asyncio
import contextlib
import os
import sys
import time

import django
from channels_redis.core import RedisChannelLayer
from django.conf import settings
from django.core.cache import caches

SIZE = int(os.environ.get("SIZE", 0))

url = f"redis://{os.environ.get('HOST')}:{os.environ.get('PORT')}"
settings.configure(CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": url}})


@contextlib.contextmanager
def timed(what):
    began = time.monotonic()
    yield
    print(f"{what}: {time.monotonic() - began:.1f} s")


def version():
    print("Django", django.__version__, "with", type(caches["default"]).__module__)


def cache():
    store = caches["default"]
    values = {f"page:{number}": str(number).ljust(1000) for number in range(SIZE)}
    with timed(f"set_many of {SIZE} values"):
        store.set_many(values, 600)
    with timed("get_many"):
        assert store.get_many(values) == values
    with timed("delete_many"):
        assert store.delete_many(values) == SIZE


async def send_to_group():
    layer = RedisChannelLayer([url])
    channels = [f"viewer{number}" for number in range(SIZE)]
    for first in range(0, SIZE, 50):
        await asyncio.gather(*[layer.group_add("viewers", channel) for channel in channels[first : first + 50]])
    message = {"type": "news", "text": "x" * 1000}
    with timed(f"group_send to {SIZE} channels"):
        await layer.group_send("viewers", message)
    assert await layer.receive(channels[-1]) == message
    with timed("flush"):
        await layer.flush()
    assert await layer.connection(0).keys(layer.prefix + "*") == []


def group():
    asyncio.run(send_to_group())


sys.tracebacklimit = 0
{step.__name__: step for step in [version, cache, group]}[sys.argv[1]]()
