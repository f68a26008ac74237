"""The application of celery_test.py. A job leaves its number in a file."""

import os
import sys

from celery import Celery
from kombu.exceptions import OperationalError
from redis.exceptions import RedisError

app = Celery("jobs", broker=os.environ["BROKERS"])
app.conf.update(task_acks_late=True, task_ignore_result=True,
                broker_connection_max_retries=None,
                broker_transport_options={"visibility_timeout": 10})


@app.task(name="note")
def note(number: int) -> None:
    with open(os.environ["DONE"], "a", encoding="ascii") as file:
        file.write(f"{number}\n")


def send(count: int) -> None:
    """One that may not have arrived is sent again."""
    number = 0
    while number < count:
        try:
            note.delay(number)
            number += 1
        except (OperationalError, RedisError) as error:
            print(error, flush=True)


if __name__ == "__main__":
    send(int(sys.argv[1]))
