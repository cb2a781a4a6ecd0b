// The row of a command says both how it is encoded and how it is applied. Most threads only propose commands, and would
// load the whole state machine for that.
import { readFileSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';

const mark = '?unapplied';
const proposersModule = /[\\/]state[\\/]machine[\\/]proposed-entries\.js$/;
const modulesWithRows = /\/(?:log-entries|commands)\.js$/;
const declarations = /\/(?:records|limits|command-[a-z]+)\.js$|^\.\.\/\.\.\//;
/** The keys of a row that only `applyCommand` reads. */
const applyingKeys = new Set(['apply', 'audit', 'jobs', 'isRoutine']);

/**
 * A module may export the fields of a command beside the function that applies it. So what the rows import is copied too,
 * and the bundler only keeps the used part of each copy. Declarations and code outside of the state are shared.
 */
function isCopied(path, importer) {
  if (importer.endsWith(`${sep}commands.js${mark}`)) return !declarations.test(path);
  return modulesWithRows.test(path) && (proposersModule.test(importer) || importer.endsWith(mark));
}

/** A plugin for rolldown that gives `proposed-entries` its own copies of the rows, without these keys. */
export const unappliedCommands = {
  name: 'unapplied-commands',
  resolveId(path, importer = '') {
    return isCopied(path, importer) ? join(dirname(importer), path) + mark : null;
  },
  load: {
    filter: { id: /\?unapplied$/ },
    handler(id) {
      const code = readFileSync(id.slice(0, -mark.length), 'utf8');
      return withoutApplyingKeys(code, this.parse(code));
    },
  },
};

export function withoutApplyingKeys(code, syntaxTree) {
  let result = '';
  let copiedTo = 0;
  const visit = (node) => {
    if (typeof node !== 'object' || node === null) return;
    const [row] = node.type === 'CallExpression' && node.callee.name === 'command' ? node.arguments : [];
    if (row?.type !== 'ObjectExpression') {
      for (const child of Object.values(node)) visit(child);
      return;
    }
    const kept = row.properties.filter(({ key }) => !applyingKeys.has(key?.name));
    result += `${code.slice(copiedTo, row.start)}{ ${kept.map(({ start, end }) => code.slice(start, end)).join(', ')} }`;
    copiedTo = row.end;
  };
  visit(syntaxTree);
  return result + code.slice(copiedTo);
}
