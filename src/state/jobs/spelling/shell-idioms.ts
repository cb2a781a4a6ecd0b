import { shellCodeOf, withoutTokens } from '../../../encoding/shell-tokens.ts';

/* What scripts rely on that `/bin/sh`, or a temporary file, doesn't provide. */

const bashSyntax =
  /\[\[(?!:)|<\(|>\(|<<<|&>|\|&|=\(|\bpipefail\b|\becho -e |(?<=(?:^|[;&|(]|\bthen|\bdo)[ \t]{0,40})(?:source|function|declare|shopt|pushd|mapfile) |(?<!\$)\{[\w./*-]{0,100}(?:,[\w./*,-]{0,200}|\.\.\w+)\}|\$\{?(?:RANDOM|BASH_SOURCE|PIPESTATUS)\b/m;

export const hasBashSyntax = (script: string): boolean => bashSyntax.test(script);

/** Returns the first piece of syntax that only bash knows. Quoted text is often meant for another program. */
export const findBashSyntax = (script: string): string | undefined => bashSyntax.exec(shellCodeOf(script))?.[0].trim();

const ownPath = String.raw`\$\{?(?:0|BASH_SOURCE)\b`;
/** The same in other languages. */
const ownArgument = [
  String.raw`\bsys\.argv\[0\]|\binspect\.get(?:source|abs)?file\b`,
  String.raw`\bprocess\.argv\[1\]|\b__filename\b|\b(?:require\.main|mainModule|module)\.filename\b`,
  String.raw`\$argv\[0\]|\$PROGRAM_NAME\b`,
].join('|');
const ownPathInShell = new RegExp(ownPath);
const anyOwnPath = new RegExp(`${ownPath}|${ownArgument}`);
/** Only the name of the file, which is the same in each run. */
const nameOnly = String.raw`basename[\s(]{1,9}(?:--\s)?"?(?:${ownPath}|${ownArgument}|__file__)|${ownPath}(?:\[0\])?##\*/\}`;
const ownName = new RegExp(nameOnly, 'g');

const ownFolder = new RegExp(
  [
    String.raw`\b(?:dirname|readlink|realpath)\b[^\n;|]{0,60}${ownPath}`,
    String.raw`${ownPath}(?:\[0\])?(?:%/|:[Aah])`,
    String.raw`\b(?:__file__|__FILE__|__dir__|__DIR__|__dirname|FindBin|import\.meta\.(?:url|dirname)|sys\.path\[0\])`,
    String.raw`\bdirname\([^\n]{0,40}(?:${ownArgument})`,
  ].join('|'),
);

const lockOnItself = new RegExp(
  [
    String.raw`\bflock\s+(?:(?:-\S+|\d+)\s+){0,8}"?${ownPath}`,
    String.raw`[\d}]<\s*"?${ownPath}`,
    String.raw`${ownPath}(?:%[^}\n]{0,20})?\}?"?\.(?:lock|lck|pid)`,
    String.raw`\b(?:pidof|pgrep|ps [^\n;]{0,80}grep)\b[^\n;|]{0,40}${ownPath}`,
    String.raw`\bpidof\b[^\n;|]{0,40} -x\b`,
    String.raw`\bflock[ (]+DATA\b|\bDATA\.flock\b|\bopen\b[^\n;]{0,40}\$0\b`,
  ].join('|'),
);

/** The process has the name of its interpreter, so only `pgrep -f` finds it by the name of the file. */
const searchByName = /\b(?:pgrep(?![^\n;|]{0,40} -\w{0,5}f)|ps [^\n;|]{0,20}-C)\b[^\n;|]{0,40}[$`]/;
/** A search among the processes for a name that the file no longer has. */
const searchForFormerName =
  /^(?=.{0,300}(?:\$\$|wc -l|grep -\w?c)).{0,200}\b(?:pgrep|ps .{0,80}grep)\b[^\n;|]{0,80}\.(?:sh|py|pl)\b/m;

const decisionByName = new RegExp(
  String.raw`(?:\bcase|\[) "?(?:\$\(|\x60)?(?:${nameOnly})|/etc/\S{0,80}?(?:${nameOnly})|(?:${nameOnly})[^\n;]{0,12}\.(?:conf|cfg|env|ini)`,
);

/** The commands in which any path of the file does the same. All other uses get a note. */
const harmlessUse = new RegExp(
  [
    // A message, unless another command gets it.
    String.raw`^(?![^\n]{0,300}\|(?! ?(?:tee|logger|mailx?)\b))[^=]{0,80}\b(?:echo|printf?|puts|die|warn|error|fail|log\w{0,10})\b|\busage\b`,
    // A comparison, for example to find out whether the script was sourced.
    String.raw`\s[=!]?=\s[^\n]{0,80}\s\]`,
    // The script reads itself. After a pipe, these commands would get its path instead.
    String.raw`\b(?:sed(?! -i)|awk|grep|head|tail|cat)\s[^\n]{0,300}${ownPath}`,
    // It starts itself again as the same user, and not in the background, where it would outlive its run.
    String.raw`^(?![^\n]{0,300}(?<![<>|])&(?!>))(?![^\n]{0,200}\b(?:su|sudo|doas|runuser|setpriv|gosu|chpst|systemd-run)\b)[^\n]{0,80}\b(?:exec|flock|timeout|nice|ionice)\s`,
  ].join('|'),
  'i',
);
const fileBesideItself = new RegExp(String.raw`${ownPath}(?:[%/]|\}?"?[._-]\w)`);

function needsStablePath(code: string): boolean {
  const commands = code.split(/\n|;|&&|\|\|/).filter((command) => anyOwnPath.test(command));
  return commands.some((command) => fileBesideItself.test(command) || !harmlessUse.test(command));
}

/** In single quotes, `$0` usually belongs to awk, also within a command substitution in double quotes. */
const withoutLiterals = (code: string): string => withoutTokens(code, ['single', 'escaped']);

interface OwnPathUses {
  readonly any: boolean;
  readonly folder: boolean;
  readonly lock: boolean;
  /** What the script does depends on the name of its file. */
  readonly name: boolean;
  /** Any other use that isn't known to work with a temporary file. */
  readonly unknown: boolean;
}

export function usesOfOwnPath(script: string): OwnPathUses {
  const code = withoutTokens(script, ['comment']);
  const paths = code.replace(ownName, '');
  const folder = ownFolder.test(paths);
  const searchesItself = (paths !== code && searchByName.test(code)) || searchForFormerName.test(code);
  const locksOwnFile = /\bopen\([^\n,+]{0,40}__file__\)*[,)]/.test(paths) && /\b(?:flock|lockf)\b/.test(paths);
  const lock = lockOnItself.test(paths) || searchesItself || locksOwnFile;
  const unknown = !folder && !lock && anyOwnPath.test(paths) && needsStablePath(withoutLiterals(paths));
  return {
    any: ownPathInShell.test(code) && ownPathInShell.test(withoutLiterals(code)),
    folder,
    lock,
    name: decisionByName.test(code),
    unknown,
  };
}
