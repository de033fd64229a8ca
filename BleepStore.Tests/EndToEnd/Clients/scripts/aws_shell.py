"""Runs the Bash script on standard input, with an `aws` function that executes the AWS CLI in this process instead of starting it each time."""

import os
import subprocess
import sys

from aws_cli import run
from awscli.clidriver import create_clidriver

FUNCTION = r"""
aws() {
    local code output error
    printf '%s\0' $# "$@" >&$REQUESTS
    { IFS= read -rd '' code; IFS= read -rd '' output; IFS= read -rd '' error; } <&$RESPONSES
    printf %s "$output"
    printf %s "$error" >&2
    return "$code"
}
"""


def read_fields(stream):
    field = b""
    while byte := stream.read(1):
        if byte == b"\0":
            yield field.decode()
            field = b""
        else:
            field += byte


def main():
    requests, shell_requests = os.pipe()
    shell_responses, responses = os.pipe()
    environment = dict(os.environ)
    shell = subprocess.Popen(
        ["bash", "-c", FUNCTION + sys.stdin.read()],
        env=environment | {"REQUESTS": str(shell_requests), "RESPONSES": str(shell_responses)},
        pass_fds=[shell_requests, shell_responses])
    os.close(shell_requests)
    models = create_clidriver().session.get_component("data_loader")
    with open(requests, "rb") as reader, open(responses, "wb") as writer:
        fields = read_fields(reader)
        for count in fields:
            arguments = [next(fields) for _ in range(int(count))]
            result = run(["--endpoint-url", environment["ENDPOINT"], *arguments], environment, models)
            writer.write("{code}\0{output}\0{error}\0".format(**result).encode())
            writer.flush()
    sys.exit(shell.wait())


main()
