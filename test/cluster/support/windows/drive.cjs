// Makes the files of a node behave as on a drive of Windows, where `fstat` fails for a file that was renamed while it was
// open (WSL 2, Docker Desktop). While the file in `SCANNER` exists, a virus scanner holds the files whose names it lists.
const fs = require('node:fs');
const { basename } = require('node:path');

const { openSync, closeSync, renameSync, fstatSync } = fs;
const paths = new Map();
const renamed = new Set();
const failure = (code) => Object.assign(new Error(code), { code });

function refuseIfHeld(path) {
  const { SCANNER = '' } = process.env;
  if (!basename(String(path)).startsWith('journal') || !fs.existsSync(SCANNER)) return;
  if (fs.readFileSync(SCANNER, 'utf8').split(' ').includes(basename(path))) throw failure('EBUSY');
}

fs.openSync = (path, flags, mode) => {
  if (flags !== 'r') refuseIfHeld(path);
  const file = openSync(path, flags, mode);
  paths.set(file, path);
  renamed.delete(file);
  return file;
};
fs.closeSync = (file) => {
  paths.delete(file);
  renamed.delete(file);
  closeSync(file);
};
fs.renameSync = (from, to) => {
  refuseIfHeld(to);
  renameSync(from, to);
  for (const [file, path] of paths) if (path === from) renamed.add(file);
};
fs.fstatSync = (file, options) => {
  if (renamed.has(file)) throw failure('ENOENT');
  return fstatSync(file, options);
};
require('node:module').syncBuiltinESMExports();
