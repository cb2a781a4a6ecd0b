// Three threads may have to read YAML, but only for a configuration file or the template of a pod. Those calls are
// synchronous, so a dynamic import can't load the parser for them.
import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, posix } from 'node:path';

const require = createRequire(import.meta.url);

/** A plugin for rolldown that replaces the package by the script that `writeLazyYaml` writes. */
export const lazyYaml = {
  name: 'lazy-yaml',
  resolveId: { filter: { id: /^yaml$/ }, handler: (id) => ({ id, external: true }) },
  renderChunk(code, { fileName }) {
    const path = posix.relative(posix.dirname(fileName), 'yaml.js');
    return code.replaceAll('require("yaml")', `require("./${path}")`);
  },
};

/**
 * Writes the parser, and a script that evaluates it when one of its exports is first used. An upgrade may have replaced the
 * file by then, so the script keeps its bytes, outside the heap.
 */
export async function writeLazyYaml(rolldown, target, { reading, writing }) {
  const bundled = await rolldown({ ...reading, input: require.resolve('yaml') });
  await bundled.write({ ...writing, file: join(target, 'yaml.code.js') });
  await bundled.close();
  const script = `const filename = require('node:path').join(__dirname, 'yaml.code.js');
const bytes = require('node:fs').readFileSync(filename);
let parser;
function load() {
  const { Script } = require('node:vm');
  const loaded = {};
  new Script('(exports, require) => {' + bytes + '\\n}', { filename }).runInThisContext()(loaded, require);
  return loaded;
}
for (const name of ${JSON.stringify(Object.keys(require('yaml')))})
  Object.defineProperty(exports, name, { enumerable: true, get: () => (parser ??= load())[name] });
`;
  writeFileSync(join(target, 'yaml.js'), script);
}
