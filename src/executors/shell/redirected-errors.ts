import { pipelinesOf } from '../../encoding/shell-commands.ts';

/** Says why the failure of this shell command shows no error. Undefined if Carillon receives its standard error. */
export function describeRedirectedErrors(command: string): string | undefined {
  if (!command.includes('>')) return undefined;
  const { redirections = [], to = 0 } = pipelinesOf(command).at(-1)?.commands.at(-1) ?? {};
  const outputs = redirections.filter(({ operator }) => operator.includes('>'));
  // The files of standard output and standard error. Null stands for Carillon.
  let output: string | null = null;
  let errors: string | null = null;
  for (const { operator, target } of outputs) {
    const [stream, duplicates] = operator.split(/>[>|]?/);
    const isCopy = duplicates !== '' && /^\d$/.test(target);
    const copied: string | null = target === '1' ? output : errors;
    const file: string | null = isCopy ? copied : target;
    const isBoth = stream === '&' || (duplicates !== '' && !isCopy);
    if (isBoth || stream !== '2') output = file;
    if (isBoth || stream === '2') errors = file;
  }
  if (errors === null || /^\/dev\/std/.test(errors)) return undefined;
  if (errors !== '/dev/null') return 'no error was printed, because the command writes its errors to a file';
  return `the command discards its output: to see the error, remove ${command.slice(outputs[0]?.at, to)}`;
}
