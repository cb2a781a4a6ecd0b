/**
 * A plugin for rolldown that begins a line with each top-level statement. Without whitespace, a script would be a single line,
 * all of which Node.js prints for an uncaught error.
 */
export const statementLines = {
  name: 'statement-lines',
  generateBundle(_, files) {
    for (const chunk of Object.values(files).filter(({ type }) => type === 'chunk')) {
      const { code } = chunk;
      const starts = this.parse(code).body.map(({ start }) => start);
      chunk.code = [0, ...starts].map((start, at) => code.slice(start, starts[at])).join('\n');
    }
  },
};
