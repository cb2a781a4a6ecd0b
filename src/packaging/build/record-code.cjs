// Preloaded into a node. When the node ends, the code that V8 has compiled for each script is written to the bundle's
// code cache.
const { mkdirSync, writeFileSync } = require('node:fs');
const { dirname, join } = require('node:path');
const { setFlagsFromString } = require('node:v8');
const vm = require('node:vm');

const scripts = new Map();

vm.Script = class extends vm.Script {
  constructor(source, options) {
    super(source, options);
    scripts.set(options.filename, this);
  }
};

// On Windows, a signal from another process would end the node immediately.
process.on('message', () => process.emit('SIGINT'));

process.on('exit', () => {
  // V8 only accepts the code with the flags that are set now. So this undoes `tuneGarbageCollection` and
  // `tuneCompiler`.
  setFlagsFromString('--heap-growing-percent=0');
  setFlagsFromString('--parallel-scavenge');
  setFlagsFromString('--no-expose-gc');
  if (process.versions.node.startsWith('20.')) setFlagsFromString('--max-inlined-bytecode-size-cumulative=920');
  const { cachePath } = require(join(dirname(process.argv[1]), '..', 'src', 'platform', 'code-cache.js'));
  for (const [filename, script] of scripts) {
    const path = cachePath(filename);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, script.createCachedData());
  }
});
