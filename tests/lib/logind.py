#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""org.freedesktop.login1 on the bus DBUS_SYSTEM_BUS_ADDRESS, for tests of delay locks.

Prints "lock" and "released" with a time stamp; a line "shutdown" or "cancel" on standard input sends the signal
PrepareForShutdown. Needs Debian's python3-dbus and python3-gi.
"""
import os
import sys
import time

import dbus
import dbus.mainloop.glib
import dbus.service
from gi.repository import GLib

MANAGER = "org.freedesktop.login1.Manager"


def print_event(text):
    print(f"{time.time():.3f} {text}", flush=True)


class Manager(dbus.service.Object):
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
        return dbus.UInt64(5000000)  # InhibitDelayMaxUSec: systemd's default.


def read_command(stream, condition, manager):
    line = stream.readline()
    if line.strip() in ("shutdown", "cancel"):
        manager.PrepareForShutdown(line.strip() == "shutdown")
    return line != ""


dbus.mainloop.glib.DBusGMainLoop(set_as_default=True)
name = dbus.service.BusName("org.freedesktop.login1", dbus.SystemBus())
GLib.io_add_watch(sys.stdin, GLib.IO_IN, read_command, Manager(name, "/org/freedesktop/login1"))
print_event("ready")
GLib.MainLoop().run()
