import { readShellTokens } from '../../encoding/shell-tokens.ts';

/** How a shell reads the text at some position. `unknown`: a variable can't be used there, or this isn't certain. */
export type ShellContext = 'plain' | 'double' | 'single' | 'comment' | 'unknown';

/** Returns the context of each character in a shell script. If its quotes aren't balanced, all are `unknown`. */
export function shellContexts(script: string): readonly ShellContext[] {
  const contexts = new Array<ShellContext>(script.length).fill('unknown');
  const { tokens, isComplete } = readShellTokens(script);
  for (const { kind, text, at } of isComplete ? tokens : []) {
    if (kind === 'opaque' || kind === 'escaped') continue;
    contexts.fill(kind === 'double' || kind === 'single' || kind === 'comment' ? kind : 'plain', at, at + text.length);
  }
  return contexts;
}
