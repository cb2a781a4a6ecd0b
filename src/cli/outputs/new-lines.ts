import type { CliHost, CliOutput } from '../program/types.ts';

const newline = 10;

/** A command's host that knows whether the output of a job has ended in the middle of a line. */
interface LineHost extends CliHost {
  /** Ends such a line on stderr, because stdout must only contain the job's own bytes. */
  endLine(): void;
}

/** A log often contains both streams. There, a message on stderr must not continue the last line of a job's output. */
export function withMessagesOnNewLines(host: CliHost): LineHost {
  let isLineOpen = false;
  const endLine = (): void => {
    if (isLineOpen) host.output.error('\n');
    isLineOpen = false;
  };
  const output: CliOutput = {
    ...host.output,
    out: (text) => {
      if (text.endsWith('\n')) isLineOpen = false;
      host.output.out(text);
    },
    outBytes: (bytes) => {
      if (bytes.length > 0) isLineOpen = bytes.at(-1) !== newline;
      return host.output.outBytes(bytes);
    },
    error: (text) => {
      endLine();
      host.output.error(text);
    },
  };
  return { ...host, output, endLine };
}
