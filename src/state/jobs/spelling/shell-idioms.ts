import { withoutQuotedText } from '../definition/shell-config.ts';

/* What scripts rely on that `/bin/sh`, or a temporary file, doesn't provide. */

const bashSyntax =
  /\[\[(?!:)|<\(|>\(|<<<|&>|\|&|=\(|\bpipefail\b|\becho -e |(?<=(?:^|[;&|(]|\bthen|\bdo)[ \t]{0,40})(?:source|function|declare|shopt|pushd|mapfile) |(?<!\$)\{[\w./*-]{0,100}(?:,[\w./*,-]{0,200}|\.\.\w+)\}|\$\{?(?:RANDOM|BASH_SOURCE|PIPESTATUS)\b/m;

export const hasBashSyntax = (script: string): boolean => bashSyntax.test(script);

const withoutComments = (script: string): string => script.replace(/(?<=^|\s)#.*$/gm, '');

/** Returns the first piece of syntax that only bash knows. Quoted text is often meant for another program. */
export const findBashSyntax = (script: string): string | undefined =>
  bashSyntax.exec(withoutQuotedText(withoutComments(script)))?.[0].trim();

const ownPath = String.raw`\$\{?(?:0|BASH_SOURCE)\b`;
/** Only the name of the file, which is the same in each run. */
const ownName = new RegExp(String.raw`basename\s+(?:--\s+)?"?${ownPath}|\$\{0##\*/\}|basename\(__file__\)`, 'g');

const ownFolder = new RegExp(
  [
    String.raw`\b(?:dirname|readlink|realpath)\b[^\n;|]{0,60}${ownPath}`,
    String.raw`${ownPath}(?:\[0\])?(?:%/|:[Aah])`,
    String.raw`\b(?:__file__|__FILE__|__dir__|__DIR__|__dirname|FindBin|import\.meta\.(?:url|dirname)|sys\.path\[0\])`,
    String.raw`\bdirname\([^\n]{0,40}sys\.argv\[0\]`,
  ].join('|'),
);

const lockOnItself = new RegExp(
  [
    String.raw`\bflock\s+(?:(?:-\S+|\d+)\s+){0,8}"?${ownPath}`,
    String.raw`[\d}]<\s*"?${ownPath}`,
    String.raw`${ownPath}(?:%[^}\n]{0,20})?\}?"?\.(?:lock|lck|pid)`,
    String.raw`\b(?:pidof|pgrep)\b[^\n;|]{0,40}${ownPath}`,
    String.raw`\bpidof\b[^\n;|]{0,40} -x\b`,
    String.raw`\bflock[ (]+DATA\b|\bopen\b[^\n;]{0,40}\$0\b`,
  ].join('|'),
);

/** Returns for what a script uses its own path. `name`: for anything else, which works if it is a file. */
export function usesOfOwnPath(script: string): Readonly<Record<'folder' | 'lock' | 'name', boolean>> {
  const code = withoutComments(script);
  const paths = code.replace(ownName, '');
  // In single quotes, `$0` usually belongs to awk.
  const name = new RegExp(ownPath).test(code.replace(/'[^']*'|\\\$/g, ''));
  return { folder: ownFolder.test(paths), lock: lockOnItself.test(paths), name };
}
