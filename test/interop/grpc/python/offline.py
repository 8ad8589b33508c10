"""Runs a program that uses Apache's client. Usage: offline.py PROGRAM [ARGUMENT...]"""

import runpy
import sys

from rocketmq.v5.util import Misc

# The client would find its own address by connecting a socket to a public host.
Misc.get_local_ip = staticmethod(lambda: "127.0.0.1")

del sys.argv[0]
runpy.run_path(sys.argv[0], run_name="__main__")
