"""An S3 client of the release "bleepstore" that never retries. It runs on the node, and lists its objects in the file "written".

    client.py put     writes ten objects
    client.py load    writes and reads until the file "stop" exists
    client.py verify  reads every object that was written

It prints each failed request at once, gives up at the twentieth, and exits 1 if there was any.
"""
import base64, hashlib, itertools, json, os, subprocess, sys, time, uuid
import boto3, botocore.config

# Stored in the metadata, in a pack file, and in a file of its own.
SIZES = [1_000, 20_000, 300_000]

secret = json.loads(subprocess.check_output(["kubectl", "get", "secret", "bleepstore-auth", "-o", "json"]))["data"]
# Each client keeps one connection alive, so it takes several to reach every pod.
clients = [boto3.client(
    "s3", endpoint_url="http://bleepstore:9000", region_name="us-east-1",
    aws_access_key_id=base64.b64decode(secret["access-key"]).decode(), aws_secret_access_key=base64.b64decode(secret["secret-key"]).decode(),
    config=botocore.config.Config(retries={"total_max_attempts": 1}, s3={"addressing_style": "path"})) for _ in range(11)]
turns = itertools.cycle(clients)
failures = 0


def body_of(key):
    return hashlib.shake_128(key.encode()).digest(int(key.split("-")[0]))


def read(key):
    if next(turns).get_object(Bucket="photos", Key=key)["Body"].read() != body_of(key):
        raise ValueError("The content differs.")


def write(key):
    next(turns).put_object(Bucket="photos", Key=key, Body=body_of(key))
    with open("written", "a") as written:
        print(key, file=written)
    read(key)


def attempt(request, key):
    global failures
    try:
        request(key)
    except Exception as error:
        print(f"{time.strftime('%T')} {request.__name__} {key}: {error!r}", file=sys.stderr, flush=True)
        failures += 1
        if failures == 20:
            sys.exit(1)


def new_key(number):
    return f"{SIZES[number % len(SIZES)]}-{uuid.uuid4()}"


if sys.argv[1] == "put":
    for number in range(10):
        attempt(write, new_key(number))
elif sys.argv[1] == "load":
    number = 0
    while not os.path.exists("stop"):
        attempt(write, new_key(number))
        number += 1
        if number == len(clients):
            open("loading", "w").close()
        # At most 20 requests per second.
        time.sleep(0.1)
else:
    for key in open("written").read().split():
        attempt(read, key)
sys.exit(1 if failures else 0)
