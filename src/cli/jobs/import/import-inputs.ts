import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { InputError, lenientTextOf } from '../../../encoding/input-text.ts';
import { CliError, type CliHost } from '../../program/types.ts';
import { fileBytes, filesAt, standardInput } from '../apply/job-files.ts';

/** A text that contains a crontab, or jobs of another scheduler. */
export interface ImportInput {
  /** Path of the file, or `-` for standard input. */
  readonly file: string;
  readonly text: string;
}

/** Files that are read if the user passes a folder. */
const importedNames = /\.(?:json|ya?ml|xml)$/i;

export const nameOfInput = (file: string): string => (file === standardInput ? 'standard input' : file);

/**
 * Error message if the input is empty. A common cause is that the first command in `crontab -l | carillon jobs import
 * -` has failed.
 */
const emptyInput =
  "is empty, but should contain a crontab or jobs. Check that the command before the pipe succeeds, for example 'crontab -l'";

/** Reads a file, all files in a folder, or standard input. */
export async function readInputs(path: string, host: CliHost): Promise<readonly ImportInput[]> {
  const { input, terminal, output, config } = host;
  if (path === standardInput && terminal.ask !== null)
    output.error('Reading a crontab or jobs from standard input; end with Ctrl-D\n');
  let file = path;
  try {
    if (path === standardInput) return [{ file, text: textIn(await input.readAll(fileBytes)) }];
    const inputs: ImportInput[] = [];
    for (file of filesAt(path, config.workingDirectory, importedNames)) {
      const bytes = readFileSync(resolve(config.workingDirectory, file));
      if (file === path || bytes.length > 0) inputs.push({ file, text: textIn(bytes) });
    }
    if (inputs.length > 0) return inputs;
  } catch (error) {
    if (error instanceof InputError) throw new CliError(`${nameOfInput(file)} ${error.message}`);
    throw new CliError(`${nameOfInput(file)}: ${error instanceof Error ? error.message : String(error)}`);
  }
  throw new CliError(`${path} contains no .yaml, .yml, .json or .xml files`);
}

function textIn(bytes: Uint8Array | null): string {
  if (bytes === null || bytes.length > fileBytes) throw new InputError(`is larger than ${fileBytes} bytes`);
  const text = lenientTextOf(bytes, fileBytes);
  if (text.trim() === '') throw new InputError(emptyInput);
  if (/^(?:NAMESPACE\s+)?NAME\s+SCHEDULE\s/.test(text))
    throw new InputError("is a table for people to read: add -o yaml to the command 'kubectl get'");
  return text;
}
