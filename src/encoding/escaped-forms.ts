// The ways in which programs escape a text when they print it. Libraries disagree about which characters need it.

type Escape = (text: string) => string;

const unchanged: Escape = (text) => text;

/** Applies one escape of each stage to the text, in all combinations. */
function combinations(text: string, stages: readonly (readonly Escape[])[]): readonly string[] {
  let forms = [text];
  for (const stage of stages) forms = [...new Set(forms.flatMap((form) => stage.map((write) => write(form))))];
  return forms;
}

const escapedBytes = (text: string, write: (byte: number) => string): string =>
  Array.from(new TextEncoder().encode(text), write).join('');

const percentByte = (byte: number): string => `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;

/** The punctuation that URL encoders leave as it is, in addition to `-`, `.` and `_`. */
const keptInUrls = [
  '', // PHP's urlencode
  '~', // curl, Python's urlencode, Go's QueryEscape
  '~/', // Python's quote
  '*', // HTML forms, Java
  '!*()', // .NET
  "~!*'()", // encodeURIComponent
  '~$&+=:@', // paths in Go
  '~$&+,;=', // passwords in Go
  "~!*'();/?:@&=+$,#", // encodeURI
];

const inUrls: readonly (readonly Escape[])[] = [
  [(text) => text.replace(/[^\w.-]+/g, (found) => escapedBytes(found, percentByte))],
  keptInUrls.map(
    (kept) => (text) =>
      text.replace(/%[2-7]./g, (code) => (kept.includes(decodeURIComponent(code)) ? decodeURIComponent(code) : code)),
  ),
  [unchanged, (text) => text.replaceAll('%20', '+')],
  [unchanged, (text) => text.replace(/%../g, (code) => code.toLowerCase())],
];

const inJsonString: Escape = (text) => JSON.stringify(text).slice(1, -1);
const codeOf = (unit: string): string => unit.charCodeAt(0).toString(16).padStart(4, '0');
const withCodes = (text: string, units: RegExp): string => text.replace(units, (unit) => `\\u${codeOf(unit)}`);

/** Each of these continues with the result of `JSON.stringify`. */
const jsonDialects: Readonly<Record<string, Escape>> = {
  javaScript: unchanged,
  python: (text) => withCodes(text, /[^ -~]/g),
  php: (text) => withCodes(text, /[^ -~]/g).replaceAll('/', '\\/'),
  go: (text) => withCodes(text, /[<>&\u2028\u2029]/g),
  gson: (text) => withCodes(text, /[<>&='\u2028\u2029]/g),
  dotNet: (text) => text.replace(/\\"|[<>&'+`]|[^ -~]/g, (found) => `\\u${codeOf(found.slice(-1)).toUpperCase()}`),
};

const inSingleQuotes: Escape = (text) => text.replaceAll("'", "'\\''");

/** JSON is often printed as a string in other JSON, or as an argument in the trace of a shell. */
const inJson = [[inJsonString], Object.values(jsonDialects), [unchanged, inJsonString, inSingleQuotes]];

/** As in bash's `$'…'`, and in the strings that Python prints. */
const withBackslashes: Escape = (text) =>
  text.replace(/[\\'\n\r\t]/g, (found) => (found === "'" ? "\\'" : inJsonString(found)));

const octalByte = (byte: number): string => `\\${byte.toString(8).padStart(3, '0')}`;

const inShells: readonly Escape[] = [
  // bash -x
  inSingleQuotes,
  withBackslashes,
  // bash -x without a locale, as under systemd
  (text) => withBackslashes(text).replace(/[^ -~]+/g, (found) => escapedBytes(found, octalByte)),
  // printf %q
  (text) => text.replace(/^[#~]|[ !"$&'()*,;<>?[\\\]^`{|}]/g, '\\$&'),
  // export -p
  (text) => text.replace(/["$\\`]/g, '\\$&'),
  // dash, and Python's shlex
  (text) => text.replaceAll("'", `'"'"'`),
];

/** Returns the text as it is, and as it appears in URLs, in JSON, and between the quotes of a shell. */
export function escapedForms(text: string): readonly string[] {
  if (/^[\w.-]*$/.test(text)) return [text];
  return [text, ...[inUrls, inJson, [inShells]].flatMap((stages) => combinations(text, stages))];
}
