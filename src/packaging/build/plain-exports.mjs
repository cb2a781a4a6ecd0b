// The bundler exports each value of a chunk with a getter, in case it changes later. That makes thousands of functions in
// each thread, and a further call for each use of a value.

const getter =
  /^Object\.defineProperty\(exports, ["']([\w$]+)["'], \{\s*enumerable: true,\s*get: function ?\(\) \{\s*return ([\w$]+);\s*\}\s*\}\);/gm;

/** A plugin for rolldown that assigns constants and functions to `exports` instead. */
export const plainExports = {
  name: 'plain-exports',
  renderChunk(code) {
    return withPlainExports(code, this.parse(code));
  },
};

export function withPlainExports(code, syntaxTree) {
  const declaredAt = new Map(syntaxTree.body.flatMap((node) => constantsOf(node).map((name) => [name, node.end])));
  return code.replace(getter, (whole, key, name, at) =>
    declaredAt.get(name) <= at ? `exports.${key} = ${name};` : whole,
  );
}

function constantsOf(node) {
  if (node.type === 'FunctionDeclaration') return [node.id.name];
  return node.kind === 'const' ? node.declarations.map(({ id }) => id.name) : [];
}
