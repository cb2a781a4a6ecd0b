/** The redirections at the end of a command, such as `>/dev/null 2>&1`. */
const lastRedirections = /(?:\s*[12&]?>>?&?\s*[^\s<>&|;]+){1,3}[\s;]*$/;
const redirection = /([12&]?)>>?(&?)\s*([^\s<>&|;]+)/g;
/** Only the end of a long script is searched. */
const SEARCHED_CHARACTERS = 300;

/** Says why the failure of this shell command shows no error. Undefined if Carillon receives its standard error. */
export function describeRedirectedErrors(command: string): string | undefined {
  if (!command.includes('>')) return undefined;
  const lastLine = command.trimEnd().slice(-SEARCHED_CHARACTERS).split('\n').at(-1) ?? '';
  const [written = ''] = lastRedirections.exec(lastLine.replace(/\s+#.*/, '')) ?? [];
  // The files of standard output and standard error. Null stands for Carillon.
  let output: string | null = null;
  let errors: string | null = null;
  for (const [, stream, duplicates, target = ''] of written.matchAll(redirection)) {
    const isCopy = duplicates !== '' && /^\d$/.test(target);
    const copied: string | null = target === '1' ? output : errors;
    const file: string | null = isCopy ? copied : target;
    const isBoth = stream === '&' || (duplicates !== '' && !isCopy);
    if (isBoth || stream !== '2') output = file;
    if (isBoth || stream === '2') errors = file;
  }
  if (errors === null || /^\/dev\/std/.test(errors)) return undefined;
  if (errors !== '/dev/null') return 'no error was printed, because the command writes its errors to a file';
  return `the command discards its output: to see the error, remove ${written.trim().replace(/[\s;]+$/, '')}`;
}
