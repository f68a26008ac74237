"""Makes the calls of callers.Library through the Python package."""

import asyncio
import contextlib
import datetime
import json
import sys

import dovetail


def handle_of(db, operation):
    bucket = db.bucket(operation["bucket"])
    if "path" not in operation:
        return getattr(bucket, operation["type"])(operation["key"])
    handle = bucket.map(operation["key"])
    for name, kind in (field.split(":") for field in operation["path"]):
        handle = getattr(handle, kind)(name)
    return handle


def call(db, operation):
    handle = handle_of(db, operation)
    verb = operation["verb"].replace("-", "_")
    named = {"ttl": operation["ttl"] / 1000} if "ttl" in operation else {}
    match operation:
        case {"verb": "require-absent"}:
            return handle.require(absent=True)
        case {"verb": "expire-at", "at_ms": at_ms}:
            return handle.expire(datetime.datetime.fromtimestamp(
                at_ms / 1000, datetime.timezone.utc))
        case {"verb": "remove-field", "field": field}:
            return handle.remove(*field.split(":"))
        case {"verb": "patch", "value": [step]}:
            verb, *arguments = step.values()
        case {"elements": [member], "value": score}:
            arguments = [member, float(score)]
        case {"elements": arguments}:
            pass
        case {"value": argument} | {"amount": argument}:
            arguments = [argument]
        case {"ttl_ms": ttl_ms}:
            arguments = [ttl_ms / 1000]
        case _:
            arguments = []
    return getattr(handle, verb)(*arguments, **named)


async def result_of(db, operation):
    try:
        if "batch" in operation:
            async with db.batch() as batch:
                for one in operation["batch"]:
                    call(batch, one)
            return {"ok": True}
        value = await call(db, operation)
    except dovetail.Error as error:
        return {"ok": False, "code": error.code, "message": str(error),
                "maybe": error.may_have_taken_effect,
                "condition_failed": isinstance(error, dovetail.ConditionFailed)}
    return {"ok": True, "value": value if operation["verb"] == "read" else None}


async def answer(db, request):
    match request:
        case ["run", operations]:
            return await asyncio.gather(
                *(result_of(db, one) for one in operations))
        case ["subscribe", bucket, prefix]:
            await db.subscribe(bucket, prefix)
        case ["sync"]:
            with contextlib.suppress(dovetail.Error):
                await db.sync()
                return True
            return False
        case ["refused"]:
            return [write.mutations[0].key for write in await db.refused()]
    return None


async def main(settings):
    if "edge" in settings:
        opened = dovetail.AsyncEdge(settings["edge"], settings["nodes"],
                                    identity=settings["identity"],
                                    auto_sync=False)
    else:
        opened = dovetail.connect_async(settings["nodes"],
                                        route=settings.get("route", True))
    async with opened as db:
        caller = await db.exactly_once() if "exactly_once" in settings else db
        while line := await asyncio.to_thread(sys.stdin.readline):
            print(json.dumps(await answer(caller, json.loads(line))),
                  flush=True)


if __name__ == "__main__":
    asyncio.run(main(json.loads(sys.argv[1])))
