# SPDX-License-Identifier: Apache-2.0
"""Objects in Kubernetes' protobuf form, by the declarations in proto/k8s. kube-apiserver would notice a wrong one."""
import base64
import datetime
import functools
import glob
import json
import subprocess

from google.protobuf import descriptor_pb2, message_factory
from script.lab import TREE

MEDIA = "application/vnd.kubernetes.protobuf"
MAGIC = b"k8s\0"
RAW_FIELDS = {"RawExtension": "raw", "JSON": "raw", "FieldsV1": "Raw"}
TIMES = ("Time", "MicroTime")


def load_messages():
    files = glob.glob("k8s/*.proto", root_dir=f"{TREE}/proto")
    output = subprocess.check_output(["protoc", "--include_imports", "--descriptor_set_out=/dev/stdout", *files], cwd=f"{TREE}/proto")
    return message_factory.GetMessages(descriptor_pb2.FileDescriptorSet.FromString(output).file)


MESSAGES = load_messages()
Envelope = MESSAGES["k8s.io.apimachinery.pkg.runtime.Unknown"]


@functools.cache
def option_of(descriptor, name):
    """An option of proto/options.proto."""
    extension = Envelope.DESCRIPTOR.file.pool.FindExtensionByName(name)
    options = MESSAGES[extension.containing_type.full_name].FromString(descriptor.GetOptions().SerializeToString())
    return options.Extensions[extension]


@functools.cache
def message_of(api_version, kind):
    candidates = [message for message in MESSAGES.values() if message.DESCRIPTOR.name == kind]
    for message in candidates:
        option = option_of(message.DESCRIPTOR.file, "group_version")
        if f"{option.group}/{option.version}".lstrip("/") == api_version:
            return message
    return candidates[0]  # Status and DeleteOptions are in every group.


def is_map(field):
    return field.message_type is not None and field.message_type.GetOptions().map_entry


def to_scalar(field, value):
    return base64.b64decode(value) if field.type == field.TYPE_BYTES else value


def fill_field(message, field, value):
    target = getattr(message, field.name)
    if is_map(field):
        inner = field.message_type.fields_by_name["value"]
        for key, item in value.items():
            if inner.message_type:
                fill(target[key], item)
            else:
                target[key] = to_scalar(inner, item)
    elif field.label == field.LABEL_REPEATED:
        for item in value:
            if field.message_type:
                fill(target.add(), item)
            else:
                target.append(to_scalar(field, item))
    elif field.message_type:
        fill(target, value)
    else:
        setattr(message, field.name, to_scalar(field, value))


def fill(message, value):
    name = message.DESCRIPTOR.name
    message.SetInParent()
    if name in RAW_FIELDS:
        setattr(message, RAW_FIELDS[name], json.dumps(value, separators=(",", ":"), sort_keys=True).encode())
    elif name in TIMES:
        time = datetime.datetime.fromisoformat(value)
        message.seconds, message.nanos = int(time.timestamp()), time.microsecond * 1000
    elif name == "Quantity":
        message.string = str(value)
    elif name == "IntOrString" and isinstance(value, str):
        message.type, message.strVal = 1, value
    elif name == "IntOrString":
        message.intVal = value
    elif name.startswith("JSONSchemaPropsOr"):
        fill(message.schema, value)
        if name.endswith("Bool"):
            message.allows = True
    else:
        for field in message.DESCRIPTOR.fields:
            option = option_of(field, "f")
            inner = value if option.inline or name == "ExtraValue" else value.get(option.json or field.name)
            if inner is not None:
                fill_field(message, field, inner)


def encode(content):
    """None if a value has a type that its field cannot carry."""
    message = message_of(content["apiVersion"], content["kind"])()
    try:
        fill(message, content)
    except (AttributeError, TypeError, ValueError):
        return None
    envelope = Envelope(typeMeta={"apiVersion": content["apiVersion"], "kind": content["kind"]}, raw=message.SerializeToString())
    return MAGIC + envelope.SerializeToString()


def to_tree(value):
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    if not hasattr(value, "DESCRIPTOR"):
        return value
    name = value.DESCRIPTOR.name
    if name in RAW_FIELDS:
        return json.loads(getattr(value, RAW_FIELDS[name]) or "null")
    if name in TIMES:
        time = datetime.datetime(1970, 1, 1) + datetime.timedelta(seconds=value.seconds, microseconds=value.nanos // 1000)
        return time.isoformat() + "Z"
    tree = {}
    for field, inner in value.ListFields():
        if is_map(field):
            tree[field.name] = {key: to_tree(inner[key]) for key in inner}
        elif field.label == field.LABEL_REPEATED:
            tree[field.name] = [to_tree(item) for item in inner]
        elif inner or option_of(field, "f").ptr:  # Else a client cannot tell zero from absent.
            tree[field.name] = to_tree(inner)
    return tree


def decode(body):
    """A tree to compare. It is close to the JSON form, but has the structure of the messages."""
    envelope = Envelope.FromString(body.removeprefix(MAGIC))
    api_version, kind = envelope.typeMeta.apiVersion, envelope.typeMeta.kind
    return {"apiVersion": api_version, "kind": kind, **to_tree(message_of(api_version, kind).FromString(envelope.raw))}
