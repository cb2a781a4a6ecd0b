import { conditionKeywords, pipelinesOf } from '../../encoding/shell-commands.ts';
import { maskPasswords } from '../../state/secrets/masked-command.ts';

/** The parts of a crontab line that its job is named after. */
export interface NamedLine {
  readonly command: string;
  /** Path of the crontab, or the user that it belongs to. */
  readonly source: string;
  /** Comments directly above the line. */
  readonly comments: readonly string[];
}

const maxNameLength = 48;
/** Cron ignores lines with longer commands. Other files may contain longer ones, and parsing them would be slow. */
const maxCommandLength = 1000;

/**
 * Returns a name for the job of a crontab line, without the host. It consists of the program that does the work and of
 * what it works on, such as `certbot-renew` or `tar-www`. If that says little, as with `run.sh`, the name also contains
 * the folder, or is derived from the comment above the line. A name that a tool such as Ansible has written into the
 * comment always counts. Everybody can read names, so they contain no arguments that may be passwords.
 */
export function cronJobName({ command, source, comments }: NamedLine): string {
  const given = comments.map((text) => managedName.exec(text)?.[1] ?? '').find((text) => text !== '');
  if (given !== undefined) return shortened(words(given));
  const found = [...tasksIn(maskPasswords(command.slice(0, maxCommandLength)), '')].reduce<Task | null>(
    (best, task) => (best === null || task.weight > best.weight ? task : best),
    null,
  );
  const parts = (found?.parts ?? []).flatMap(words);
  const title = comments.length === 1 ? titleIn(maskPasswords(comments[0] ?? '')) : [];
  if (title.length > 0 && (found === null || found.weight < weights.work || parts.length === 0))
    return shortened(title);
  return shortened([...packagePrefix(source, parts), ...parts]) || 'job';
}

/** Comments in which Ansible, Puppet, Chef and Salt store the name of a line. */
const managedName = /^(?:Ansible|Puppet Name|Chef Name|SALT_CRON_IDENTIFIER):\s*(.+)$/;

/** Splits a text into the words of a job name. */
const words = (text: string): readonly string[] =>
  legal(text.normalize('NFKD').replace(/\p{M}/gu, '').replaceAll('ß', 'ss'))
    .split('-')
    .filter((word) => word !== '');

/** Joins words to a name. Words that occur twice, as in `cron/cron.php`, are only used once. */
const shortened = (all: readonly string[]): string =>
  [...new Set(all)].join('-').slice(0, maxNameLength).replace(/-+$/, '');

/** Replaces the characters that aren't allowed in job names. */
export const legal = (text: string): string =>
  text
    .toLowerCase()
    .replace(/[^a-z0-9_]+/g, '-')
    .replace(/^-+|-+$/g, '');

const fillers = /^(?:the|a|an|all|and|of|for|to|on|in|at|each|every|this|run|runs|day|night|hour|week|month|minutes?)$/;
const maxTitleWords = 4;

/** Returns the words of a comment that is short enough to be a title. Empty if it is a longer explanation. */
function titleIn(comment: string): readonly string[] {
  const title = words(comment.replace(/\([^)]*\)/g, '')).filter((word) => !fillers.test(word) && !/^\d+$/.test(word));
  return title.length <= maxTitleWords ? title : [];
}

/**
 * Returns the name of a file in /etc/cron.d. It is usually the name of the package or the application that the line
 * belongs to. Empty if the job's name already contains a part of it.
 */
function packagePrefix(source: string, parts: readonly string[]): readonly string[] {
  const [, file = ''] = /\/cron\.d\/([^/]+)$/.exec(source) ?? [];
  const prefix = words(file).filter((word) => !vagueNames.test(word));
  const hasPart = parts.some((part) =>
    prefix.some((word) => part.includes(word) || (word.includes(part) && part.length > 2)),
  );
  return hasPart ? [] : prefix;
}

/** One command of a crontab line. */
interface Task {
  readonly parts: readonly string[];
  readonly weight: number;
}

/** How likely it is that a command does the actual work of the line. */
const weights = { helper: 0, output: 1, work: 2 } as const;

/** Commands that only prepare or check something for the next command. */
const preparations =
  /^(?:cd|test|\[|\[\[|:|\.|source|export|set|unset|sleep|umask|ulimit|mkdir|for|in|case|esac|fi|done|true|false|exit|wait|trap|command|which|type|hash|pgrep|pidof|read|local|return|break|continue|function|shopt|alias)$/;
/** Commands that only process the output of others, or that provide input for them. */
const helpers =
  /^(?:echo|printf|cat|date|grep|egrep|fgrep|zgrep|awk|sed|head|tail|wc|sort|uniq|cut|tr|tee|ts|gzip|bzip2|xz|zstd|touch|yes|ls|hostname|ps|kill|logger|seq|basename|dirname|id|whoami|column|jq)$/;
const mailers = /^(?:mail|mailx|mutt|sendmail|sendemail|swaks)$/;

/** Names that many scripts and folders have, so that they don't describe a job. */
const vagueNames =
  /^(?:run|start|main|jobs?|crons?|crontabs?|tasks?|scripts?|update|exec|execute|index|do|daily|nightly|hourly|weekly|monthly|send|sync|poll|worker|process|import|export|check|clean|cleanup|server|wrapper|launch|command|local|custom|site)$/;
const vagueFolders =
  /^(?:|\.+|~|\$.*|[\d.]+|s?bin|lib(?:exec|64|32)?|usr|local|opt|srv|home|root|var|www|vhosts|etc|tmp|mnt|data|html|htdocs|httpdocs|public(?:_html)?|web|apps?|src|dist|build|share|tools|admin|cli|maintenance|includes|utils|current|live|releases|vendor|node_modules|venv|\.venv|cron\.d|cron\.\w+)$/;

/** Returns the last part of a path that describes something. */
const folderOf = (path: string): string =>
  path
    .split('/')
    .filter((part) => !vagueFolders.test(part) && !vagueNames.test(part))
    .at(-1) ?? '';

const baseOf = (path: string): string => path.split('/').findLast((part) => /[\p{L}\d]/u.test(part)) ?? '';
const withoutExtension = (name: string): string =>
  name.replace(/\.(?:sh|bash|py|pl|rb|php\d?|m?js|ts|jar|cgi|exe)$/, '');

/**
 * Commands that run another command, and the number of operands before it. For example, the first operand of `flock` is
 * the lock file.
 */
const wrappers: ReadonlyMap<string, number> = new Map([
  ...['sudo', 'doas', 'nice', 'ionice', 'nohup', 'env', 'exec', 'time', 'chronic', 'cronic', 'setsid', 'stdbuf'].map(
    (name) => [name, 0] as const,
  ),
  ...['run-one', 'systemd-cat', 'systemd-run', 'systemd-inhibit', 'xvfb-run', 'xargs', 'busybox', 'eatmydata'].map(
    (name) => [name, 0] as const,
  ),
  ...['timeout', 'flock', 'setlock', 'chroot', 'taskset', 'chrt', 'gosu', 'su-exec'].map((name) => [name, 1] as const),
]);

/** Options that are followed by a separate value. The operands of other programs are only read up to the first option. */
const valueOptions: ReadonlyMap<string, ReadonlySet<string>> = new Map(
  Object.entries({
    sudo: '-u -g -h -p -C -r -t -D',
    doas: '-u -C',
    nice: '-n',
    ionice: '-c -n',
    env: '-u -C',
    time: '-f -o',
    timeout: '-k -s',
    flock: '-w -E',
    setlock: '',
    chroot: '',
    taskset: '',
    chrt: '',
    nohup: '',
    exec: '-a',
    chronic: '',
    setsid: '',
    stdbuf: '-i -o -e',
    'run-one': '',
    'systemd-cat': '-t -p',
    'systemd-run': '-p -u --unit --property --uid --slice',
    'systemd-inhibit': '',
    'xvfb-run': '-s -e -n',
    xargs: '-n -P -I -L -d -s',
    ssh: '-i -p -o -l -F -J -b',
    docker: '-H -f -p -u -e -w -v -m --name --network --user --workdir --env --env-file --volume --entrypoint --filter',
    podman: '-u -e -w -v -m --name --network --user --workdir --env --env-file --volume --entrypoint --filter',
    'docker-compose': '-f -p -u -e -w -v --user --workdir --env --file --project-name',
    kubectl: '-n -c --namespace --container --context',
    php: '-d -c -z --define',
    python: '-W -X',
    perl: '-I',
    ruby: '-I -r',
    node: '-r --require',
    java: '-cp -classpath',
    mysqldump: '-u -h -P -S',
    mysql: '-u -h -P -S -e',
    mysqlcheck: '-u -h -P -S',
    mariadb: '-u -h -P -S -e',
    'mariadb-dump': '-u -h -P -S',
    pg_dump: '-U -h -p -f -F -n -t -j',
    pg_dumpall: '-U -h -p -f -l',
    psql: '-U -h -p -c -f -v',
    vacuumdb: '-U -h -p -j',
    reindexdb: '-U -h -p -j',
    certbot: '--cert-name --deploy-hook --post-hook --pre-hook --renew-hook -d',
    'apt-get': '-o -c -t',
    apt: '-o -c -t',
    aptitude: '-o',
    dnf: '',
    yum: '',
    snap: '',
    borg: '--remote-path',
    restic: '-r -p -o --repo --password-file --cache-dir',
    rclone: '--config --bwlimit --transfers --log-file',
    git: '-C -c',
    tar: '-C -f -X -T',
    rsync: '-e --exclude --include --password-file --log-file',
    cp: '',
    mv: '',
    rm: '',
    chown: '',
    chmod: '',
    scp: '-P -i -o',
    systemctl: '-M -H',
    aws: '--profile --region --endpoint-url',
    gsutil: '-o',
    wp: '',
    drush: '-r -l',
    rake: '-f',
    bundle: '',
    logrotate: '-s -l',
    'run-parts': '',
    mail: '-s -r -a -c -b',
    mailx: '-s -r -a -c -b',
    zfs: '-o -d',
    zpool: '',
    rsnapshot: '-c',
    freshclam: '',
  }).map(([program, options]) => [program, new Set(options.split(' '))]),
);

/**
 * Returns the operands of a program. In the command of an unknown program, the word after an option may be its value, for
 * example a password. So only operands before the first option are returned.
 */
function operandsOf(program: string, all: readonly string[]): readonly string[] {
  const withValue = valueOptions.get(program);
  const operands: string[] = [];
  for (let at = 0; at < all.length; at += 1) {
    const word = all[at] ?? '';
    if (!word.startsWith('-')) operands.push(word);
    else if (withValue === undefined) break;
    else if (withValue.has(word)) at += 1;
  }
  return operands;
}

/** Whether a word may be a subcommand or the name of something, and isn't a path, a number, a password or a key. */
const isPlain = (word: string): boolean =>
  /^[a-z][\w:.-]{1,29}$/i.test(word) && !(/\d/.test(word) && /[A-Z]/.test(word)) && !/\.\w{1,4}$/.test(word);

/** Words that say what a program does. Any other argument of an unknown program may be a password. */
const actions: ReadonlySet<string> = new Set(
  `all archive autoremove backup build cache check clean cleanup clear compact cp create cron daily database db delete
  deploy digest download dump event expire export fetch flush forget full gc generate hourly import incremental index
  logs ls mail maintenance media migrate mirror monthly mv nightly notify optimize ping poll process prune publish pull
  purge push queue rebuild refresh reindex reload remove renew report reset restart restore rm rotate run scan schedule
  scrub send sessions snapshot start stats status stop sync test trim update upgrade upload vacuum verify weekly
  yearly`.split(/\s+/),
);

const isAction = (word: string): boolean => word.split(/[-_:]/).every((part) => actions.has(part));

/**
 * Returns the operands that a name may contain. The first operand of a known program is a subcommand or a database, but
 * later ones may be passwords, as in `artisan user:create PASSWORD`.
 */
const harmlessOperands = (operands: readonly string[], isKnown: boolean): readonly string[] =>
  operands.filter(isPlain).filter((word) => isAction(word) || (isKnown && word === operands[0]));

/** Whether a word is a path, and not a key in Base64 or a user with a password. */
const isPath = (word: string): boolean => /^(?:~|\.{1,2}|\$\w+)?\/[^A-Z+=@]*$/.test(word);

/** Yields the commands of a script. `folder`: the folder or the container in which they run. */
function* tasksIn(script: string, folder: string): Generator<Task> {
  let current = folder;
  const commands = pipelinesOf(script).flatMap((pipeline) => (pipeline.isSubstituted ? [] : pipeline.commands));
  for (const { words: command, prefix } of commands.filter(({ words }) => words.length > 0)) {
    const isCondition = prefix.some((word) => conditionKeywords.has(word));
    const [program = '', operand = ''] = command;
    if (program === 'cd') current = operand;
    else for (const task of tasksOf(command, current)) yield isCondition ? { ...task, weight: weights.helper } : task;
  }
}

/** In `$PY manage.py`, the variable says nothing, but the script shows what it stands for. */
function programOf(first: string, rest: readonly string[]): string {
  const script = /^\$\{?\w+\}?$/.test(first) ? (rest[0] ?? '') : '';
  if (script.endsWith('.py') || /^python[\d.]*$/.test(baseOf(first))) return 'python';
  return /(?:\.php|\bartisan)$/.test(script) ? 'php' : baseOf(first).replace(/^php[\d.]+$/, 'php');
}

function* tasksOf([first = '', ...rest]: readonly string[], folder: string): Generator<Task> {
  const program = programOf(first, rest);
  const inner = innerCommand(program, rest, folder);
  if (inner !== null) {
    if (typeof inner.command === 'string') yield* tasksIn(inner.command, inner.folder);
    else yield* tasksOf(inner.command, inner.folder);
  } else if (program !== '' && !preparations.test(program)) yield taskOf(first, program, rest, folder);
}

interface InnerCommand {
  /** The words of the command, or a script. */
  readonly command: string | readonly string[];
  readonly folder: string;
}

const shells = /^(?:sh|bash|dash|ash|zsh|ksh)$/;

/** Returns the command that a command such as `sudo` or `docker exec` runs. Null if the command runs nothing else. */
function innerCommand(program: string, rest: readonly string[], folder: string): InnerCommand | null {
  const scriptAt = rest.findIndex((word) => /^-\w*c$/.test(word) || word === '--command');
  const isUserChange = program === 'su' || program === 'runuser';
  if ((shells.test(program) || isUserChange || program === 'flock') && scriptAt >= 0)
    return { command: rest[scriptAt + 1] ?? '', folder };
  if (program === 'eval') return { command: rest.join(' '), folder };
  const separator = rest.indexOf('--');
  if (isUserChange && separator >= 0) return { command: rest.slice(separator + 1), folder };
  if (program === 'ssh') {
    const [host = '', ...command] = afterOptions('ssh', rest);
    return command.length === 0 ? null : { command: command.join(' '), folder: host };
  }
  const container = containerCommand(program, rest);
  if (container !== null) return container;
  const skipped = wrappers.get(program);
  const command = skipped === undefined ? [] : afterOptions(program, rest).slice(skipped);
  const start = command.findIndex((word) => !/^\w+=/.test(word) && !/^[\d.]+[smhd]?$/.test(word));
  return start < 0 ? null : { command: command.slice(start), folder };
}

/** Returns the words after the options of a program. */
function afterOptions(program: string, all: readonly string[]): readonly string[] {
  const withValue = valueOptions.get(program);
  let at = 0;
  while (all[at]?.startsWith('-')) at += withValue?.has(all[at] ?? '') ? 2 : 1;
  return all.slice(at);
}

/** Returns the command that runs in a container, as in `docker exec -u www-data nextcloud php cron.php`. */
function containerCommand(program: string, rest: readonly string[]): InnerCommand | null {
  if (!/^(?:docker|podman|docker-compose|kubectl)$/.test(program)) return null;
  const at = rest.findIndex((word) => word === 'exec' || word === 'run');
  if (at < 0) return null;
  const [container = '', ...command] = afterOptions(program, rest.slice(at + 1)).filter((word) => word !== '--');
  // The arguments after an image often contain no program, as in `docker run restic/restic backup`.
  if (rest[at] === 'run') return { command: [baseOf(container).replace(/[:@].*/, ''), ...command], folder: '' };
  return command.length === 0 ? null : { command, folder: container };
}

/** Programs of frameworks with many subcommands. Their jobs are named after the application and the subcommand. */
const consoles = /^(?:artisan|manage|console|occ|magento|typo3|typo3cms|yii|cake|craft|wp|rake)$/;
const interpreters =
  /^(?:php|python|perl|ruby|node|java|sh|bash|dash|ash|zsh|ksh|bundle|npx|poetry|pipenv|uv|Rscript)$/;
/** Programs that copy, delete or change files. The first path is the source or the only one. */
const fileTools = /^(?:rsync|scp|cp|mv|find|rm|tmpreaper|tmpwatch|chown|chmod|rclone|duplicity|rdiff-backup|du)$/;

function taskOf(path: string, program: string, rest: readonly string[], folder: string): Task {
  if (interpreters.test(program)) return interpretedTask(program, rest, folder);
  if (mailers.test(program)) {
    const subject = rest.includes('-s') ? (rest[rest.indexOf('-s') + 1] ?? '') : '';
    return { parts: [subject, program], weight: weights.output };
  }
  const operands = operandsOf(program, rest);
  const isKnown = valueOptions.has(program) || consoles.test(withoutExtension(program));
  const plain = harmlessOperands(operands, isKnown);
  const weight = helpers.test(program) ? weights.helper : weights.work;
  if (/^(?:systemctl|service|invoke-rc\.d|rc-service)$/.test(program)) {
    const verb = /^(?:start|stop|restart|try-restart|reload|force-reload|reload-or-restart|kill|condrestart)$/;
    const units = operands.filter((word) => !verb.test(word)).map((word) => word.replace(/\.service$/, ''));
    return { parts: [...units, ...plain.filter((word) => verb.test(word))], weight };
  }
  if (/^(?:curl|wget|lynx|fetch|GET|http|https|w3m|links)$/.test(program)) return requestTask(program, rest);
  if (consoles.test(withoutExtension(program))) return consoleTask(path, plain, folder);
  if (isScript(path)) return scriptTask(path, plain, folder);
  if (program === 'tar') {
    // The first operand is usually the archive.
    const [path = ''] = operands.filter((word) => /\w{3}/.test(word) && !tarModes.test(word)).slice(-1);
    return { parts: [program, baseOf(path).replace(archiveExtension, '')], weight };
  }
  if (fileTools.test(program)) {
    const verbs = plain.filter((word) => !word.includes(':')).slice(0, 1);
    return { parts: [program, ...verbs, baseOf(operands.find((word) => word.includes('/')) ?? '')], weight };
  }
  const file = plain.length === 0 ? operands.find(isPath) : undefined;
  return { parts: [program, ...plain.slice(0, 2), baseOf(file ?? '')], weight };
}

/** Options of `tar` without a hyphen, such as `czf`. */
const tarModes = /^[cxtru][a-zA-Z]*f?$/;
const archiveExtension = /(?:\.(?:tar|tgz|gz|bz2|xz|zst))+$/;

const isScript = (path: string): boolean =>
  withoutExtension(baseOf(path)) !== baseOf(path) ||
  /^(?:\/opt|\/srv|\/home|\/root|\/usr\/local|\/var|~|\.|\$)/.test(path) ||
  vagueNames.test(baseOf(path));

function scriptTask(path: string, plain: readonly string[], folder: string): Task {
  const name = withoutExtension(baseOf(path));
  const [first = ''] = plain;
  const isVague = vagueNames.test(name) || name.length < 3;
  const around = isVague ? folderOf(path.slice(0, path.lastIndexOf('/') + 1)) || folderOf(folder) : '';
  return { parts: [around, name, first], weight: isVague && around === '' ? weights.output : weights.work };
}

/** The task of a command such as `php /var/www/shop/artisan schedule:run`. */
function consoleTask(path: string, plain: readonly string[], folder: string): Task {
  const around = folderOf(path.slice(0, path.lastIndexOf('/') + 1)) || folderOf(folder);
  return { parts: [around || withoutExtension(baseOf(path)), ...plain.slice(0, 2)], weight: weights.work };
}

/** The task of a command such as `python3 -m reports.daily` or `bundle exec rake sitemap:refresh`. */
function interpretedTask(program: string, rest: readonly string[], folder: string): Task {
  const code = rest.findIndex((word) => /^-\w*[er]$/.test(word) || (program === 'python' && word === '-c'));
  if (code >= 0 && program !== 'java')
    return { parts: [program], weight: /\bsleep\b/.test(rest[code + 1] ?? '') ? weights.helper : weights.output };
  const module = rest.indexOf('-m');
  if (program === 'python' && module >= 0) return { parts: [rest[module + 1] ?? ''], weight: weights.work };
  const [script = '', ...others] = afterOptions(program, rest).filter((word) => !/^(?:exec|run)$/.test(word));
  if (script === '') return { parts: [program], weight: weights.output };
  const isConsole = consoles.test(withoutExtension(baseOf(script)));
  return (isConsole ? consoleTask : scriptTask)(script, harmlessOperands(operandsOf('', others), isConsole), folder);
}

/**
 * The task of a command that requests a URL. The name contains the host, and a script or an action in the path. Other
 * parts of the path may be keys.
 */
function requestTask(program: string, rest: readonly string[]): Task {
  const url =
    rest.find((word) => /^https?:\/\//.test(word)) ?? rest.find((word) => /^[\w-]+(?:\.[\w-]+)+(?:\/|$)/.test(word));
  const [host = '', ...path] = (url ?? '').replace(/^\w+:\/\/(?:[^/@]*@)?|[?#].*$/g, '').split('/');
  const page = path.findLast((part) => isAction(part) || withoutExtension(part) !== part) ?? '';
  if (host === '') return { parts: [program], weight: weights.output };
  return { parts: [host.replace(/^www\.|:\d+$/g, ''), withoutExtension(page)], weight: weights.work };
}
