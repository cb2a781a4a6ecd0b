/** Displayed in place of a secret. */
export const HIDDEN = '***';

/** The position of a password in a text. */
export interface PasswordPlace {
  readonly start: number;
  readonly end: number;
}

/** Matches names of settings, URL parameters and headers that contain secrets. */
export const secretNames =
  /passw(?:or)?d|passphrase|secret|token|credential|api[-_]?key|access[-_]?key|private[-_]?key|signature|service[-_]?account|dsn|auth(?!ors?\b)|cookie/i;

/** Scripts and their variables also use abbreviations, as in `DBPASS`, `MYSQL_PWD` and `--key`. */
const abbreviations =
  /(?<!by|com)pass(?!ive|es|ed|thr)|pwd|pw(?![a-z])|key(?![a-z]{2})|cred|webhook|(?<![a-z])(?:sig|pin)$/i;
/** Names of things that belong to a secret, but aren't secret, such as `RESTIC_PASSWORD_FILE` and `--no-password`. */
const harmlessNames = /(?:file|path|dir|stdin|command|sock|key_id)$|^-*(?:no|ask|skip)-|^(?:OLD)?PWD$|^XAUTHORITY$/i;
/** A value that is the path of a key, and not a key in Base64 that happens to begin with a slash. */
const keyPath = /^["']?[~.]?\/[a-z]+\/[\w./-]+["']?$/;

/** Whether a variable, an option or a parameter with this name and this value is probably a password. */
export const isPassword = (name: string, value: string): boolean =>
  value !== '' &&
  (secretNames.test(name) || abbreviations.test(name)) &&
  !harmlessNames.test(name) &&
  !(/key|cred|cookie/i.test(name) && keyPath.test(value));

const bare = String.raw`(?:\\.|[^\s"'\\;&|<>()\x60])`;
/** A word of the shell that doesn't begin with a variable or a substitution. Lengths are limited to keep the search fast. */
const word = String.raw`(?:"(?![$\x60])(?:\\.|[^"\\])+"|'(?:'\\''|[^'])+'|(?!\$)${bare})(?:${bare}|"[^"\s]*"|'[^'\s]*'){0,1000}`;
/** The rest of a word that may be in quotes, such as the password in `"user:password"`. */
const rest = String.raw`(?:(?<='[^\s']{1,200})[^'\s][^']*(?=')|(?<="[^\s"]{1,200})[^"\s$][^"]*(?=")|${word})`;
const name = String.raw`(?<name>[\w.-]{1,80})`;

/** Matches if one of these programs precedes this position in the same command. */
const after = (programs: string): string =>
  String.raw`(?<=(?<![\w.-])(?:${programs})(?=\s)(?:[^;&|"']|"[^"]{0,500}"|'[^']{0,500}'){0,500})`;

/** Short options that take a password. They mean something else for other programs. */
const shortOptions: Readonly<Record<string, string>> = {
  p: String.raw`mysql\w*|mariadb[\w-]*|mydumper|(?:inno|xtra|maria)backup(?:ex)?|mongo\w*|(?:docker|podman|helm|az|oc|cf)\s+(?:registry\s+)?login|7z[ar]?|rar|unrar|ncftp\w*|cqlsh|cypher-shell|rabbitmqadmin`,
  P: String.raw`zip|unzip|sqlcmd|bcp|isql|tsql|ipmitool|mosquitto_\w+`,
  a: '(?:redis|valkey)-cli',
  w: String.raw`ldap\w+`,
  k: 'openssl',
  '[cAX]': String.raw`snmp\w+`,
  '(?:xp|ap)': 'send[eE]mail|swaks',
};

/** The group `secret` is the password. If there is a group `name`, it determines whether the value is one. */
const places: readonly RegExp[] = [
  // Parameters of URLs and forms, variables, and options
  String.raw`[?&]${name}=(?<secret>[^\s"'$&#;|)\x60][^\s"'&#;|)\x60]*)`,
  String.raw`(?<![\w.?&-])${name}=(?=(?<secret>${word}))`,
  String.raw`(?<!\S)(?=-|(?<=setenv ))${name}[ \t]+(?!-)(?=(?<secret>${word}))`,
  // Headers and JSON
  String.raw`["']${name}:[ \t]*(?:(?:Basic|Bearer|Token|token)\s+)?(?!(?:Basic|Bearer|Token|token)\s)(?<secret>[^\s"'$\\][^"'\\]*)`,
  String.raw`"${name}\\?"\s*:\s*\\?"(?<secret>[^"$\\][^"\\]*)`,
  ...Object.entries(shortOptions).map(
    ([option, programs]) => String.raw`\s-${option}${after(programs)}[ \t]*(?!-)(?<secret>${word})`,
  ),
  String.raw`\bsshpass\s+-p\s*(?<secret>${word})`,
  String.raw`\spass:(?<secret>${word})`,
  // A user with a password
  String.raw`\s(?:-[a-zA-Z]*[uU]|--(?:proxy-)?user|--auth|-a)${after('curl|https?')}[\s=]*["']?[^\s:"']*:(?<secret>${rest})`,
  String.raw`\s(?:-[uU]|--user)${after(String.raw`lftp|smb\w+|rpcclient`)}[\s=]*["']?[^\s"',%]+[,%](?<secret>${rest})`,
  String.raw`:\/\/[^\s:/"']*:(?!\d+\/|\$)(?<secret>[^\s"'@]{0,500}@[^\s"'/]{0,500}(?=@)|[^\s"'@]{1,500}(?=@))`,
  String.raw`(?<![^\s"'=])[\w.-]+:(?![/$])(?<secret>[^\s"'/]+)@(?!sha256:)`,
  // Oracle's USER/PASSWORD@DATABASE
  String.raw`(?<![^\s"'=])[\w$#]+\/(?!\$)(?<secret>[^\s"'/@]+)@(?!sha256:)(?<!\b(?:zfs|syncoid)\s[^;&|]{0,500})`,
  String.raw`[\s=]${after('sqlplus|sqlldr|rman|expdp|impdp|exp|imp|dgmgrl|connect')}["']?[\w$#]+\/(?!\$)(?<secret>\\?"[^"\s]+"|[^\s"'/@;&|<>]+)(?![^\s"'@;&|<>])`,
  // Tokens in URLs
  String.raw`\bhttps?:\/\/(?<secret>[^\s:/@"'$]+)@`,
  String.raw`\b(?:hooks\.slack\.com\/services|discord(?:app)?\.com\/api\/webhooks|hc-ping\.com)\/(?<secret>[^\s"'$;&|)]+)`,
  String.raw`\/(?<=\bhttps?:\/\/[^\s"']{1,500})(?<secret>(?=[\w:-]*?(?:(?=[a-zA-Z]{0,40}\d)[a-zA-Z\d]{16}|[\da-f]{8}(?:-[\da-f]{4}){3}))[\w:-]+|\*\*\*)(?![\w.:-])`,
  // A password for the standard input of the next command
  String.raw`\b(?:echo|printf)\s+(?:-n\s+)?(?<secret>${word})\s*\|\s*(?:\S*\/)?(?:kinit|chpasswd|sudo\s+-S|[^;&|]{0,200}--pass\w*-(?:stdin|fd))`,
].map((pattern) => new RegExp(pattern, 'dg'));

/** Returns the positions of the passwords in a command, in order. */
export function findPasswords(command: string): readonly PasswordPlace[] {
  // Each job passes here, and `matchAll` is much slower than `search`.
  const found = places
    .filter((place) => command.search(place) >= 0)
    .flatMap((place) => [...command.matchAll(place)])
    .filter(({ groups = {} }) => groups.name === undefined || isPassword(groups.name, groups.secret ?? ''))
    .map(({ indices }) => indices?.groups?.secret ?? ([0, 0] as const))
    .sort(([a], [b]) => a - b);
  const merged: { start: number; end: number }[] = [];
  for (const [start, end] of found) {
    const last = merged.at(-1);
    if (last !== undefined && start <= last.end) last.end = Math.max(last.end, end);
    else merged.push({ start, end });
  }
  return merged;
}

/** Values as in `AUTH_ENABLED=true`, `REDIS_PASSWORD=null` and `TOKEN=${param.token}`. */
const harmlessValues = /^(?:true|false|null|none|\$\{[\w.-]+\})$/i;

/** Returns the positions of the passwords in the value of a variable. */
export function findPasswordsInVariable(variable: string, value: string): readonly PasswordPlace[] {
  if (harmlessValues.test(value)) return [];
  return isPassword(variable, value) ? [{ start: 0, end: value.length }] : findPasswords(value);
}

/** Replaces passwords in a command, so that it can be shown to others. */
export const maskPasswords = (command: string): string =>
  findPasswords(command).reduceRight(
    (text, { start, end }) => `${text.slice(0, start)}${HIDDEN}${text.slice(end)}`,
    command,
  );

/** Whether the command has `***` where a password is expected. */
export const hasHiddenPassword = (command: string): boolean =>
  command.includes(HIDDEN) && findPasswords(command).some(({ start, end }) => command.slice(start, end) === HIDDEN);
