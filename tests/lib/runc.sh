# SPDX-License-Identifier: Apache-2.0
# wrap_runc DIRECTORY: writes a program `runc` there. Before it creates a container, it runs the shell
# commands of the file `before-create` beside it, which is empty at first.
wrap_runc() {
	: >"$1/before-create"
	cat >"$1/runc" <<-END
		#!/bin/sh
		for word; do
			[ "\$word" != create ] || . $1/before-create
		done
		exec $(command -v runc) "\$@"
	END
	chmod +x "$1/runc"
}
