import type { Cluster } from './cluster.ts';

/** A recommended command that changes something ends with its line or sentence. Words in capitals are only placeholders. */
const recommendation =
  /\bcarillon ((?:rerun|resume|stop|run|jobs (?:undo|dismiss|enable|done|skip)|nodes uncordon)\b.*?)(?:[.,;] |\.?$)/gm;

export function recommendedIn(text: string): readonly string[] {
  const lines = [...text.matchAll(recommendation)].map(([, line = '']) => line);
  return lines.filter((line) => !/\b[A-Z]{3,}\b/.test(line));
}

const MAX_COMMANDS = 3;

/**
 * Runs a command, then one that its output recommends, and so on. Returns those that were refused. `choice` selects among
 * several recommendations.
 */
export async function followAdvice(cluster: Cluster, first: string, choice: number): Promise<readonly string[]> {
  let printed = await cluster.cli(first);
  for (let left = MAX_COMMANDS; left > 0; left -= 1) {
    const advice = recommendedIn(printed.text);
    const line = advice[choice % advice.length];
    if (line === undefined) return [];
    printed = await cluster.cli(wordsOf(withConfirmation(line)));
    if (printed.exitCode !== 0) return [`the recommended command "${line}" is refused: ${printed.text}`];
  }
  return [];
}

/** Splits a line at spaces, but keeps text in single quotes together. A quote that has no partner is ignored. */
const wordsOf = (line: string): readonly string[] =>
  [...line.matchAll(/'([^']*)'|[^ ']+/g)].map(([word, quoted]) => quoted ?? word);

/** Without a terminal, an option takes the place of the answer "yes". */
function withConfirmation(line: string): string {
  if (line.startsWith('jobs dismiss')) return `${line} --yes`;
  if (line.startsWith('run ')) return `${line} --detach --yes`;
  const needsRun = /^(rerun|jobs done) /.test(line) && !/^rerun \d+$|--run\b/.test(line);
  return needsRun ? `${line} --run` : line;
}
