import { hasBashSyntax } from '../cronicle/script-config.ts';
import { shellQuoted } from '../crontab/foreign-bytes.ts';
import { Refusal, type TrackedValue } from '../tracked-value.ts';
import { hasReference, hasRemovedQuotes, refuseUnknownReference, type Variables } from './variables.ts';

/** A step of a job, as a text for `/bin/sh`. */
export interface Step {
  readonly command: string;
  readonly description: string;
}

export const logFilters = 'log filters are not imported, so the output is stored as it is. Only secrets are masked';

/** `keepsGoing`: whether the job continues after a failed step. */
export function readStep(step: TrackedValue, variables: Variables, keepsGoing: boolean): Step {
  const command = commandOf(step, variables);
  const description = step.at('description').text();
  const handler = step.at('errorhandler');
  if (!handler.isSet) return { command, description };
  handler.at('description').harmless('it only describes the step');
  const recovery = subshell(commandOf(handler, variables));
  // Unless the job continues, it has failed even if the handler succeeds.
  const continues = handler.at('keepgoingOnSuccess').flag() || keepsGoing;
  return { command: `${subshell(command)} || ${continues ? recovery : `{\n${recovery}\nexit 1\n}`}`, description };
}

/** The lines aren't indented, because this would change here-documents. */
export const subshell = (command: string): string => `(\n${command}\n)`;

function commandOf(step: TrackedValue, variables: Variables): string {
  step.at('plugins', 'LogFilter').report(logFilters);
  if (!step.at('enabled').flag(true)) throw new Refusal(`${step.path} is not enabled: remove this step, or enable it`);
  const [exec = '', script = '', file = ''] = ['exec', 'script', 'scriptfile'].map((key) => step.at(key).text());
  const kinds = [exec, script, file].filter((text) => text.trim() !== '').length;
  if (kinds > 1) throw new Refusal(`${step.path} has several commands: keep only one of exec, script and scriptfile`);
  step.at('jobref').refuse('a step refers to another job: import that job, and connect the two with "after"');
  step.at('scripturl').refuse('a step downloads its script from a URL: put the script into the step');
  if (kinds === 0) throw new Refusal('a step is a plugin, which only Rundeck can run: replace it with a command');
  if (exec.trim() === '') return scriptCommand(step, script, file, variables);
  if (exec.trim().includes('\n'))
    throw new Refusal('a command has several lines, which Rundeck joins to a single one: make it a script step');
  refuseUnknownReference(exec);
  const command = variables.command(exec.trim());
  if (windowsShell.test(command) && variables.exports(command, false).length > 0)
    throw new Refusal(
      'a command for Windows would get its values in the syntax of a Unix shell: create the job yourself',
    );
  if (hasRemovedQuotes(exec))
    throw new Refusal(
      'Rundeck removes the quotes around a word before the shell reads the command, so its meaning is unclear: make it a script step',
    );
  return command;
}

const windowsShell = /^(?:powershell|cmd)\b/i;

/** Windows nodes need no interpreter, so such a script can only be recognized by its syntax. */
const isForWindows = (script: string): boolean =>
  !script.startsWith('#!') && /^[ \t]*(?:\$\w+ *=|(?:Get|Set|New|Write)-[A-Z]\w+|@echo off)/m.test(script);

const shell = /(?:^|[\s/])(?:sh|ash|bash|dash|ksh|zsh)(?:\s|$)/;

/** Programs that start another one with the same environment, and shells. */
const keepsEnvironment = /^(?:\S*\/)?(?:nice|ionice|nohup|timeout|time|flock|stdbuf|setsid|sh|ash|bash|dash|ksh|zsh)$/;

/** Returns why a script can't read variables with the syntax of the shell. Null if it can. */
function findObstacle(script: string, interpreter: string): string | null {
  const words = interpreter.split(/\s+/).filter((word) => !/^(?:$|[-\d]|['"]?\$\{scriptfile\})/.test(word));
  if (!words.every((word) => keepsEnvironment.test(word)))
    return `in a script that is started with ${interpreter}, which may be no shell, or may remove variables`;
  const [firstLine] = /^#!.*/.exec(script) ?? [];
  return firstLine === undefined || shell.test(firstLine) ? null : 'in a script that is not for a shell';
}

/** Like Rundeck, this writes an inline script to a file, and puts the interpreter before its path. */
function scriptCommand(step: TrackedValue, script: string, file: string, variables: Variables): string {
  const written = step.either('scriptInterpreter', 'scriptinterpreter');
  const isQuoted = written.at('argsquoted').flag() || step.at('interpreterArgsQuoted').flag();
  const interpreter = written.keys.join() === 'argsquoted' ? '' : written.text().trim();
  const args = step.either('args', 'scriptargs').text();
  const extension = step
    .at('fileExtension')
    .text()
    .replace(/^\.?(?=.)/, '.');
  if (
    windowsShell.test(interpreter) ||
    (interpreter === '' && (/\.(?:ps1|bat|cmd)$/i.test(file + extension) || isForWindows(script)))
  )
    throw new Refusal('a step is a script for Windows: save it on the node, and create a job that starts it');
  const expandsFile = step.at('expandTokenInScriptFile').flag();
  const call = (path: string, usual = ''): string => {
    const hasPath = /\$\{scriptfile\}/.test(interpreter);
    const prefix = variables.command(interpreter).replace(/(['"]?)\$\{scriptfile\}\1/g, () => path);
    if (hasPath && /['"]/.test(interpreter.replace(/(['"])\$\{scriptfile\}\1/g, '')))
      throw new Refusal(`the quotes in the interpreter ${interpreter} are unclear: remove them`);
    const words = [hasPath ? '' : path, variables.arguments(args)].filter((word) => word !== '');
    if (!isQuoted || interpreter === '') return [prefix || usual, ...words].join(' ').trim();
    if (hasReference(`${file} ${args}`))
      throw new Refusal(`${interpreter} would run the values of options as code: turn off the quoting of arguments`);
    return `${prefix} ${words.map((word) => (word === path ? path : shellQuoted(word))).join("' '")}`.trim();
  };
  if (script.trim() === '') {
    if (expandsFile) throw new Refusal(`Rundeck replaces tokens in the file ${file}: put the script into the step`);
    step.note('Rundeck copies script files from its server. Make sure that they are on the nodes, and executable');
    return call(variables.arguments(`"${file.trim().replaceAll('"', '""')}"`));
  }
  if (!/^[\w.-]*$/.test(extension)) throw step.at('fileExtension').invalid('an extension such as .sh');
  const text = variables.script(script.replaceAll('\r\n', '\n'), findObstacle(script, interpreter)).replace(/\n$/, '');
  let end = 'END_OF_SCRIPT';
  while (text.includes(end)) end += '_';
  const path = `"$folder/script${extension}"`;
  return [
    'folder=$(mktemp -d) || exit',
    `trap 'rm -rf "$folder"' EXIT`,
    `trap 'exit 143' TERM`,
    `cat > ${path} <<'${end}'\n${text}\n${end}`,
    `chmod 755 "$folder" ${path}`,
    call(path, !text.startsWith('#!') && hasBashSyntax(text) ? 'bash' : ''),
  ].join('\n');
}
