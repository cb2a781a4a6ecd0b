import { readSources } from './source-tree.ts';

export interface DeclaredLimit {
  readonly path: string;
  /** `limits` in a file that uses the limit alone, and a name such as `runLimits` in a shared `limits.ts`. */
  readonly object: string;
  readonly name: string;
  readonly value: number;
}

/** Limits are written as numbers, products such as `24 * 3_600_000`, or shifts such as `4 << 20`. */
function evaluate(expression: string): number {
  const [product = '', shift = '0'] = expression.replaceAll('_', '').split('<<');
  return product.split('*').reduce((value, factor) => value * Number(factor), 2 ** Number(shift));
}

/** Finds all limits in the sources, because no file lists them. */
export const declaredLimits = (): readonly DeclaredLimit[] =>
  readSources('src', 'actors').flatMap(({ path, text }) =>
    [...text.matchAll(/^(?:export )?const (limits|\w+Limits) = \{\n([\s\S]*?)^\} as const;/gm)].flatMap(
      ([, object = '', body = '']) =>
        [...body.matchAll(/^ {2}(\w+): (.+),$/gm)].map(([, name = '', value = '']) => ({
          path,
          object,
          name,
          value: evaluate(value),
        })),
    ),
  );

export function limitNamed(limits: readonly DeclaredLimit[], name: string): DeclaredLimit {
  const [found, ...others] = limits.filter((limit) => limit.name === name);
  if (found === undefined || others.length > 0) throw new Error(`there must be exactly one limit named ${name}`);
  return found;
}

/** Returns the page about limits with the current value in each row of its table. */
export function withLimitValues(page: string): string {
  const limits = declaredLimits();
  return page.replace(
    /\| `(\w+)` \|[^|\n]*\|/g,
    (_, name: string) => `| \`${name}\` | ${limitNamed(limits, name).value.toLocaleString('en-US')} |`,
  );
}
