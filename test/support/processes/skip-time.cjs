// @ts-check
// The part of `SkippingClock` that is preloaded into each thread of a node. The skipped time is added to the wall clock
// and to the monotonic one, and pending timeouts move with it. So the node sees no change of its clock.
const { subscribe } = require('node:diagnostics_channel');
const { readFileSync } = require('node:fs');
const { connect } = require('node:net');
const { join } = require('node:path');
const { createInterface } = require('node:readline');
const { setTimeout: pause } = require('node:timers/promises');
const { getEnvironmentData, isMainThread, setEnvironmentData } = require('node:worker_threads');

/**
 * What the threads of a process share.
 * @typedef {object} Shared
 * @property {string} folder
 * @property {number} startOffsetMs The difference to the real wall clock before anything was skipped.
 * @property {boolean} isOutbound
 * @property {Float64Array} skippedMs
 * @property {Int32Array} openRequests
 */

/** @param {string} folder @returns {Shared} */
function readShared(folder) {
  const offsets = JSON.parse(readFileSync(join(folder, 'offsets.json'), 'utf8'));
  const skippedMs = new Float64Array(new SharedArrayBuffer(8)).fill(offsets.skippedMs);
  const openRequests = new Int32Array(new SharedArrayBuffer(4));
  const isOutbound = process.argv.some((word) => word.startsWith('--connect'));
  return { folder, isOutbound, startOffsetMs: offsets.startOffsetMs, skippedMs, openRequests };
}

/** @param {Shared} shared */
function replaceClocks({ isOutbound, startOffsetMs, skippedMs }) {
  const skipped = () => skippedMs[0] ?? 0;
  const realWallMs = Date.now;
  const realMonoNs = process.hrtime.bigint;
  const realMonoMs = performance.now.bind(performance);
  Date.now = () => realWallMs() + startOffsetMs + skipped();
  globalThis.Date = new Proxy(Date, {
    construct: (real, given, target) => Reflect.construct(real, given.length > 0 ? given : [Date.now()], target),
  });
  // An outbound agent would drop its connection after each long silence, so only its wall clock moves.
  if (isOutbound) return;
  process.hrtime.bigint = () => realMonoNs() + BigInt(skipped()) * 1_000_000n;
  performance.now = () => realMonoMs() + skipped();
}

/** Returns a function that sets the pending timeouts again. Node.js has no public way to change their delays. */
function replaceTimeouts() {
  const realTimeout = setTimeout;
  /** @type {Map<NodeJS.Timeout, number>} */
  const deadlinesMs = new Map();
  /** @param {NodeJS.Timeout} timer @param {number} delayMs */
  const restart = (timer, delayMs) => {
    Reflect.set(timer, '_idleTimeout', Math.max(1, Math.ceil(delayMs)));
    return Object.getPrototypeOf(timer).refresh.call(timer);
  };
  globalThis.setTimeout = new Proxy(realTimeout, {
    apply: (_real, _self, [fire, delayMs = 1, ...rest]) => {
      const timer = realTimeout(fire, delayMs, ...rest);
      deadlinesMs.set(timer, performance.now() + delayMs);
      // Without this, a timer that its owner uses again would keep the shortened delay.
      timer.refresh = () => {
        if (Reflect.get(timer, '_onTimeout') === null) return timer;
        deadlinesMs.set(timer, performance.now() + delayMs);
        return restart(timer, delayMs);
      };
      return timer;
    },
  });
  return () => {
    for (const [timer, deadlineMs] of deadlinesMs) {
      if (Reflect.get(timer, '_destroyed')) deadlinesMs.delete(timer);
      else restart(timer, deadlineMs - performance.now());
    }
  };
}

/** @param {Shared} shared */
function followClock({ folder, skippedMs, openRequests }) {
  const moveTimeouts = replaceTimeouts();
  subscribe('undici:request:create', () => Atomics.add(openRequests, 0, 1));
  subscribe('undici:request:trailers', () => Atomics.sub(openRequests, 0, 1));
  subscribe('undici:request:error', () => Atomics.sub(openRequests, 0, 1));
  const socket = connect(join(folder, 'clock.sock')).unref();
  const lines = createInterface(socket);
  // If the test has ended, time continues at its normal speed.
  lines.on('error', () => undefined);
  socket.on('error', () => undefined);
  lines.on('line', async (line) => {
    // A message that is being delivered would time out, and be sent twice.
    while (Atomics.load(openRequests, 0) > 0) await pause(1);
    skippedMs[0] = Math.max(skippedMs[0] ?? 0, Number(line));
    moveTimeouts();
    // The expired timeouts fire first.
    await pause(1);
    setImmediate(() => socket.write(`${line}\n`));
  });
}

// Jobs inherit the environment, but keep the real time.
const isCarillon = /actors\b.*\bmain\.js$/.test(process.argv[1] ?? '');
if (isMainThread && isCarillon && process.env.SKIP_TIME)
  setEnvironmentData('skip-time', readShared(process.env.SKIP_TIME));
const ownShared = /** @type {Shared | undefined} */ (getEnvironmentData('skip-time'));
if (ownShared !== undefined) {
  replaceClocks(ownShared);
  followClock(ownShared);
}
