import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { InputError, lenientTextOf } from '../../../encoding/input-text.ts';
import { visible } from '../../../encoding/visible-text.ts';
import { parseCrontab } from '../../../importers/crontab/crontab.ts';
import { adviseOnUnit } from '../../../importers/systemd/unit-advice.ts';
import { type CliHost, InputFileError, messageOf } from '../../program/types.ts';
import { filesAt } from '../apply/folders.ts';
import { fileBytes, standardInput } from '../apply/job-files.ts';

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
    const { files, skipped } = filesAt(path, config.workingDirectory, importedNames);
    for (const line of skipped) output.error(`Warning: ${visible(line)}\n`);
    for (file of files) {
      const bytes = readFileSync(resolve(config.workingDirectory, file));
      if (file === path || bytes.length > 0) inputs.push({ file, text: textIn(bytes) });
    }
    if (inputs.length > 0) return inputs;
  } catch (error) {
    if (error instanceof InputError) throw new InputFileError(`${nameOfInput(file)} ${error.message}`);
    throw new InputFileError(`${nameOfInput(file)}: ${messageOf(error)}`);
  }
  throw new InputFileError(`${path} contains no .yaml, .yml, .json or .xml files`);
}

const isComment = (line: string): boolean => /^(?:#|\/\/|$)/.test(line);
const isFence = (line: string): boolean => /^(?:```|~~~)/.test(line);
const linesOf = ({ text }: ImportInput): readonly string[] => text.split('\n').map((line) => line.trim());

/** Returns the format of a text that begins with this line. Null if it may be a crontab. */
function formatBeginningWith(line: string): string | null {
  if (/^(?:\{|\[\s*(?:[{"\]]|$))/.test(line)) return 'JSON';
  if (/^<[?!a-z]/i.test(line)) return 'XML or HTML';
  return /^(?:---$|(?:- +)?["']?[a-z_][\w.-]*["']?:(?:\s|$))/.test(line) ? 'YAML' : null;
}

/** Throws if JSON, YAML or XML is surrounded by text that its importer can't read, as in a copy from a chat. */
export function refuseWrappedData(input: ImportInput): void {
  const lines = linesOf(input);
  const name = nameOfInput(input.file);
  // An indented fence may be a part of a description in YAML.
  const fence = input.text.split('\n').findIndex(isFence);
  const isInData = formatBeginningWith(lines.find((line) => !isComment(line)) ?? '') !== null;
  const fenced = formatBeginningWith(lines.slice(fence + 1).find((line) => !isComment(line)) ?? '');
  if (fence >= 0 && !isInData && fenced !== null)
    throw new InputFileError(
      `${name} contains ${fenced} in a code block of Markdown: remove the lines with ${lines[fence]?.slice(0, 3)}, and the text around the block`,
    );
  const start = lines.findIndex((line) => !isComment(line));
  const hasComment = lines.slice(0, start).some((line) => line.startsWith('//'));
  if (hasComment && formatBeginningWith(lines[start] ?? '') === 'JSON')
    throw new InputFileError(`${name} contains JSON after a comment: remove everything before line ${start + 1}`);
}

/** Schedulers for which there is no importer: a line by which their files are recognized, and what to do instead. */
const otherSchedulers: readonly (readonly [line: RegExp, advise: (lines: readonly string[]) => string])[] = [
  [/^\[(?:Timer|Service)\]$/, adviseOnUnit],
  [
    /^\[job-(?:exec|run|local|service-run)\s+".*"\]/,
    () =>
      'a configuration of Ofelia, which can\'t be imported. Write a job for each section, with its schedule and command. For job-run, add its image. For job-exec, write "command: docker exec CONTAINER COMMAND"',
  ],
];

/** Throws if a text that no other importer has recognized is not a crontab either. */
export function refuseOtherFormats(input: ImportInput): void {
  const lines = linesOf(input);
  const start = lines.findIndex((line) => !isComment(line));
  const format = formatBeginningWith(lines[start] ?? '');
  // A crontab may begin with a stray line, such as a message of the command that has printed it. Indented
  // lines don't count, because YAML may contain a crontab as a value.
  const unindented = input.text.replace(/^[ \t].*/gm, '');
  const [, advise] = otherSchedulers.find(([pattern]) => lines.some((line) => pattern.test(line))) ?? [];
  const advice = advise?.(lines);
  if ((advice ?? format) === null || parseCrontab(unindented, false).entries.length > 0) return;
  const name = nameOfInput(input.file);
  if (advice !== undefined) throw new InputFileError(`${name} is not a crontab, but ${advice}`);
  if (format === 'JSON' && lines.slice(0, start).some((line) => line !== ''))
    throw new InputFileError(
      `${name} is not a crontab, but JSON after a comment: remove everything before line ${start + 1}`,
    );
  throw new InputFileError(
    `${name} is not a crontab, but ${format}, and contains no jobs of Kubernetes, Rundeck or Cronicle. For jobs of Carillon or Dkron, use 'carillon jobs apply -f'`,
  );
}

function textIn(bytes: Uint8Array | null): string {
  if (bytes === null || bytes.length > fileBytes) throw new InputError(`is larger than ${fileBytes} bytes`);
  const text = lenientTextOf(bytes, fileBytes);
  if (text.trim() === '') throw new InputError(emptyInput);
  if (/^(?:NAMESPACE\s+)?NAME\s+SCHEDULE\s/.test(text))
    throw new InputError("is a table for people to read: add -o yaml to the command 'kubectl get'");
  return text;
}
