import { interpreterFor } from '../../state/jobs/definition/script-config.ts';
import { findUncheckedPipe } from '../../state/jobs/definition/script-failures.ts';
import { hasBashSyntax } from '../../state/jobs/spelling/shell-idioms.ts';
import { shellQuoted } from '../crontab/foreign-bytes.ts';
import { manually, Refusal, type TrackedValue } from '../tracked-value.ts';
import { shellContexts } from './shell-contexts.ts';
import { findRemovedQuotes, hasReference, inOneLine, refuseUnknownReferences, type Variables } from './variables.ts';

/** A step of a job, as a text for `/bin/sh`. */
export interface Step {
  readonly command: string;
  readonly description: string;
  /** Whether it runs on the Rundeck server, whatever the nodes of the job are. */
  readonly isLocal: boolean;
}

export const logFilters = 'log filters are not imported, so the output is stored as it is. Only secrets are masked';

/** `keepsGoing`: whether the job continues after a failed step. `isServer`: whether it runs on the Rundeck server. */
export function readStep(step: TrackedValue, variables: Variables, keepsGoing: boolean, isServer: boolean): Step {
  const isLocal = isLocalCommand(step);
  const description = step.at('description').text();
  const command = step.attempt(() => commandOf(step, variables), '');
  const handler = step.at('errorhandler');
  if (!handler.isSet) return { command, description, isLocal };
  handler.at('description').harmless('it only describes the step');
  if (!isServer && isLocalCommand(handler) !== isLocal)
    step.reject(`${step.path} and its error handler run on different machines: ${manually}`);
  const recovery = subshell(handler.attempt(() => commandOf(handler, variables), ''));
  // Unless the job continues, it has failed even if the handler succeeds.
  const continues = handler.at('keepgoingOnSuccess').flag() || keepsGoing;
  const recovered = `${subshell(command)} || ${continues ? recovery : `{\n${recovery}\nexit 1\n}`}`;
  return { command: recovered, description, isLocal };
}

/** In XML, the settings of a plugin are in an element of the step. */
const pluginOf = (step: TrackedValue): TrackedValue =>
  [step.at('node-step-plugin'), step.at('step-plugin')].find(({ isSet }) => isSet) ?? step;

const isLocalCommand = (step: TrackedValue): boolean => pluginOf(step).at('type').text() === 'localexec';

/** The plugin `localexec` starts a program without a shell. `exec` prevents that a builtin of the shell replaces it. */
function localCommand(step: TrackedValue, variables: Variables): string {
  step.at('nodeStep').harmless('a local command is always a step for nodes');
  const settings = pluginOf(step).at('configuration');
  const inXml = settings
    .at('entry')
    .items()
    .find((entry) => entry.at('key').text() === 'command');
  const written = inXml?.at('value') ?? settings.at('command');
  if (!written.isSet) throw written.invalid('a command');
  if (windowsShell.test(written.text().trim())) throw new Refusal(`${step.path} is a command for Windows: ${manually}`);
  return `exec ${variables.program(written.text().trim())}`;
}

/** The lines aren't indented, because this would change here-documents. */
export const subshell = (command: string): string => `(\n${command}\n)`;

function commandOf(step: TrackedValue, variables: Variables): string {
  step.at('plugins', 'LogFilter').report(logFilters);
  if (!step.at('enabled').flag(true)) throw new Refusal(`${step.path} is not enabled: remove this step`);
  if (isLocalCommand(step)) return localCommand(step, variables);
  const [exec = '', script = '', file = ''] = ['exec', 'script', 'scriptfile'].map((key) => step.at(key).text());
  const kinds = [exec, script, file].filter((text) => text.trim() !== '').length;
  if (kinds > 1)
    throw new Refusal(`${step.path} has several of exec, script and scriptfile: keep only the one that Rundeck runs`);
  if (step.at('jobref').isSet)
    throw new Refusal(
      'a step refers to another job: if both jobs have the same nodes and options, replace the step with those of the other job',
    );
  if (step.at('scripturl').isSet)
    throw new Refusal("a step downloads its script from a URL: if the script doesn't change, put it into the step");
  if (kinds === 0) {
    const type = pluginOf(step).at('type').text() || step.path;
    throw new Refusal(
      `a step is a plugin (${type}), which only Rundeck can run: replace it with a command that does the same`,
    );
  }
  return exec.trim() === '' ? scriptCommand(step, script, file, variables) : shellCommand(step, exec.trim(), variables);
}

function shellCommand(step: TrackedValue, written: string, variables: Variables): string {
  const line = inOneLine(written);
  if (line !== written)
    step.note(
      'a command has several lines, which are joined to a single command, as in Rundeck. Check that this is intended',
    );
  refuseUnknownReferences(step, line);
  const command = variables.command(line);
  if (windowsShell.test(command) && variables.exports(command, false).length > 0)
    step.reject(`a command for Windows would get its values in the syntax of a Unix shell: ${manually}`);
  const [quoted] = findRemovedQuotes(line);
  if (quoted !== undefined)
    step.reject(
      `Rundeck removes the quotes around words such as ${quoted.slice(0, 60)} before the shell reads the command: remove them too. If they are meant for the shell, make it a script step`,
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

const ownPath = /\$\{?(?:0|BASH_SOURCE)\b(?![%#])/g;
/** Matches the text before a path that is only printed, or of which only a part is used. */
const namesPath = /\b(?:dirname|basename)\s+(?:-- )?"?$|^\s*(?:echo|printf) [^|;&]*$/;
const clearsEnvironment =
  /(?<![\w-])(?:env\s+-|exec\s+-\w*c|(?:sudo|su|doas|runuser|pkexec|ssh|systemd-run|docker|podman)\s)/g;

/** Whether a script uses its own path, and a program that starts others without the environment, as in `sudo "$0"`. */
function restartsItself(script: string): boolean {
  const contexts = shellContexts(script);
  const isPathUsed = [...script.matchAll(ownPath)].some(({ index }) => {
    const before = script.slice(script.lastIndexOf('\n', index) + 1, index);
    return contexts[index] !== 'single' && contexts[index] !== 'comment' && !namesPath.test(before);
  });
  return isPathUsed && [...script.matchAll(clearsEnvironment)].some(({ index }) => contexts[index] !== 'comment');
}

/** Returns why a script can't read variables with the syntax of the shell. Null if it can. */
function findObstacle(script: string, interpreter: string): string | null {
  const words = interpreter.split(/\s+/).filter((word) => !/^(?:$|[-\d]|['"]?\$\{scriptfile\})/.test(word));
  if (!words.every((word) => keepsEnvironment.test(word)))
    return `in a script that is started with ${interpreter}, which may be no shell, or may remove variables`;
  if (restartsItself(script)) return 'in a script that may start itself again without its variables';
  const [firstLine] = /^#!.*/.exec(script) ?? [];
  return firstLine === undefined || shell.test(firstLine) ? null : 'in a script that is not for a shell';
}

/** Returns what runs a script whose step names no interpreter. Empty if the file can be started itself. */
function usualInterpreter(script: string): string {
  const named = interpreterFor(script);
  const hidesFailure = findUncheckedPipe({ command: script, interpreter: named ?? 'sh' }) !== undefined;
  // Not each `sh` has this option.
  if (hidesFailure)
    return `${(named ?? 'sh').replace(/^\S*\b(?:env )?(?:a|da)?sh\b/, 'bash').replace(/ --?$/, '')} -o pipefail`;
  return named === null && hasBashSyntax(script) ? 'bash' : '';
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
    throw new Refusal(`a step is a script for Windows: save it on the node, and ${manually}`);
  if (step.at('passSecureInput').flag())
    step.reject(
      'a script gets its secure options on standard input: turn off passSecureInput, and read them from variables such as $RD_OPTION_NAME',
    );
  step.harmlessKeys({ 'it only applies with passSecureInput': ['autoSecureInput', 'secureFormat'] });
  const expandsFile = step.at('expandTokenInScriptFile').flag();
  const call = (path: string, usual = ''): string => {
    const hasPath = /\$\{scriptfile\}/.test(interpreter);
    const prefix = variables.command(interpreter).replace(/(['"]?)\$\{scriptfile\}\1/g, () => path);
    if (hasPath && /['"]/.test(interpreter.replace(/(['"])\$\{scriptfile\}\1/g, '')))
      throw new Refusal(
        `the quotes in the interpreter ${interpreter} are unclear: move the interpreter's code into the script`,
      );
    const words = [hasPath ? '' : path, variables.arguments(args)].filter((word) => word !== '');
    if (!isQuoted || interpreter === '') return [prefix || usual, ...words].join(' ').trim();
    if (hasReference(`${file} ${args}`))
      throw new Refusal(`${interpreter} would run the values of options as code: ${manually}`);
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
    call(path, usualInterpreter(text)),
  ].join('\n');
}
