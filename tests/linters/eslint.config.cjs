// SPDX-License-Identifier: Apache-2.0
// ESLint's recommended rules. tests/lint sets NODE_PATH to the modules that dist/packages installs.
const js = require("@eslint/js");
const globals = require("globals");

module.exports = [
  js.configs.recommended,
  { files: ["ui/**"], languageOptions: { globals: globals.browser } },
  { ignores: ["ui/**"], languageOptions: { globals: globals.node } },
];
