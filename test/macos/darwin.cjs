// Each thread of Node.js in the stand-in loads this file first. It makes Node.js behave as on macOS.
const childProcess = require('node:child_process');
const fs = require('node:fs');
const { syncBuiltinESMExports } = require('node:module');
const os = require('node:os');
const v8 = require('node:v8');

/** The file with the code that has called `callee`. */
function callerOf(callee) {
  const { prepareStackTrace, stackTraceLimit } = Error;
  Object.assign(Error, { prepareStackTrace: (_, frames) => frames[0]?.getFileName() ?? '', stackTraceLimit: 1 });
  const trace = {};
  Error.captureStackTrace(trace, callee);
  const file = trace.stack;
  Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  return file;
}

// Node.js, npm and the packages must still choose their binaries for Linux.
function platform() {
  return /^node:|^\/System\/|\/node_modules\/(?!carillon\/)/.test(callerOf(platform)) ? 'linux' : 'darwin';
}
Object.defineProperty(process, 'platform', { get: platform, configurable: true, enumerable: true });

// On Linux, these functions need /proc.
const rss = () => Number(fs.readFileSync('/Proc/self/statm', 'ascii').split(' ')[1]) * 4_096;
process.memoryUsage = () => {
  const { total_heap_size: heapTotal, used_heap_size: heapUsed, external_memory: external } = v8.getHeapStatistics();
  return { rss: rss(), heapTotal, heapUsed, external, arrayBuffers: external };
};
process.memoryUsage.rss = rss;
os.cpus = () =>
  Array(os.availableParallelism()).fill({ model: '', speed: 0, times: { user: 0, nice: 0, sys: 0, idle: 0, irq: 0 } });

// With this flag, open(2) locks the file as flock(2) does. With O_NONBLOCK, it fails if the file is already locked.
const O_EXLOCK = 0x20;
const { openSync } = fs;
fs.openSync = (path, flags, mode) => {
  if (typeof flags !== 'number' || (flags & O_EXLOCK) === 0) return openSync(path, flags, mode);
  const file = openSync(path, flags & ~O_EXLOCK, mode);
  const args = flags & fs.constants.O_NONBLOCK ? ['-n', '0'] : ['0'];
  if (childProcess.spawnSync('/System/Linux/bin/flock', args, { stdio: [file] }).status === 0) return file;
  fs.closeSync(file);
  throw Object.assign(new Error(`EAGAIN: resource temporarily unavailable, open '${path}'`), { code: 'EAGAIN' });
};

// LMDB creates its files with the page size of the system, which is 16 KiB on Apple's processors.
const { dlopen } = process;
process.dlopen = (module, file, ...flags) => {
  dlopen(module, file, ...flags);
  if (!file.includes('lmdb')) return;
  const { Env } = module.exports;
  function EnvWithLargePages() {
    const env = new Env();
    const value = (options, ...rest) => Env.prototype.open.call(env, { pageSize: 16_384, ...options }, ...rest);
    return Object.defineProperty(env, 'open', { value });
  }
  EnvWithLargePages.prototype = Env.prototype;
  module.exports.Env = EnvWithLargePages;
};

// The compiler of TypeScript for Linux finds itself through /proc, so a copy of it gets the hidden one.
function withoutProc(program) {
  if (!/\/@typescript\/.*\/tsc$/.test(program)) return program;
  const copy = `${program}-without-proc`;
  if (fs.existsSync(copy)) return copy;
  const bytes = fs.readFileSync(program, 'latin1').replaceAll('/proc/self/exe', '/Proc/self/exe');
  fs.writeFileSync(`${copy}.${process.pid}`, bytes, { encoding: 'latin1', mode: 0o755 });
  fs.renameSync(`${copy}.${process.pid}`, copy);
  return copy;
}
const { execFileSync } = childProcess;
childProcess.execFileSync = (program, ...rest) => execFileSync(withoutProc(program), ...rest);
const { execve } = process;
if (execve !== undefined) process.execve = (program, ...rest) => execve(withoutProc(program), ...rest);

syncBuiltinESMExports();
