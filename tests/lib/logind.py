#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""logind.py DIRECTORY: logind and systemd on the bus DBUS_SYSTEM_BUS_ADDRESS, for tests of delay locks.

DIRECTORY stands for logind.conf.d and is read after SIGHUP. Prints "lock", "released" and "delay"
with a time stamp. A line "shutdown" or "cancel" on standard input sends the signal
PrepareForShutdown; after "impostor" another client announces a shutdown. Needs Debian's
python3-dbus and python3-gi.
"""
import glob
import os
import re
import signal
import sys
import time

import dbus
import dbus.lowlevel
import dbus.mainloop.glib
import dbus.service
from gi.repository import GLib

MANAGER = "org.freedesktop.login1.Manager"
PATH = "/org/freedesktop/login1"


def print_event(text):
    print(f"{time.time():.3f} {text}", flush=True)


class Manager(dbus.service.Object):
    delay_s = 5  # The default of systemd.

    @dbus.service.method(MANAGER, in_signature="ssss", out_signature="h")
    def Inhibit(self, what, who, why, mode):
        read, write = os.pipe()
        print_event(f"lock {what} {who} {mode}")
        GLib.io_add_watch(read, GLib.IO_HUP, self.released)
        given = dbus.types.UnixFd(write)
        os.close(write)
        return given

    def released(self, fd, condition):
        os.close(fd)
        print_event("released")
        return False

    @dbus.service.signal(MANAGER, signature="b")
    def PrepareForShutdown(self, begins):
        pass

    @dbus.service.method(dbus.PROPERTIES_IFACE, in_signature="ss", out_signature="v")
    def Get(self, interface, name):
        assert (interface, name) == (MANAGER, "InhibitDelayMaxUSec")
        return dbus.UInt64(self.delay_s * 1000000)


class Systemd(dbus.service.Object):
    @dbus.service.method("org.freedesktop.systemd1.Manager", in_signature="ssi")
    def KillUnit(self, unit, whom, number):
        assert (unit, whom, number) == ("systemd-logind.service", "all", signal.SIGHUP)
        for path in sorted(glob.glob(f"{sys.argv[1]}/*.conf")):
            with open(path) as file:
                found = re.search(r"^\[Login\]\nInhibitDelayMaxSec=(\d+)$", file.read(), re.M)
            Manager.delay_s = int(found[1])
        print_event(f"delay {Manager.delay_s}")


def announce_as_impostor():
    """To everybody, and to each client."""
    other = dbus.SystemBus(private=True)
    for destination in [None, *(name for name in other.list_names() if name.startswith(":"))]:
        message = dbus.lowlevel.SignalMessage(PATH, MANAGER, "PrepareForShutdown")
        message.append(True, signature="b")
        if destination:
            message.set_destination(destination)
        other.send_message(message)
    other.list_names()  # The bus has passed the signals on when it answers.
    print_event("impostor")


def read_command(stream, condition, manager):
    commands = os.read(stream.fileno(), 4096).decode().split()
    for command in commands:
        if command == "impostor":
            announce_as_impostor()
        else:
            manager.PrepareForShutdown(command == "shutdown")
    return commands != []


dbus.mainloop.glib.DBusGMainLoop(set_as_default=True)
name = dbus.service.BusName("org.freedesktop.login1", dbus.SystemBus())
systemd = Systemd(dbus.service.BusName("org.freedesktop.systemd1", dbus.SystemBus()),
                  "/org/freedesktop/systemd1")
GLib.io_add_watch(sys.stdin, GLib.IO_IN, read_command, Manager(name, PATH))
print_event("ready")
GLib.MainLoop().run()
