/** The keys that a job replaces, or that change nothing about the work. */
const harmless = /^(?:Description|Documentation|WantedBy|Type|Unit|AccuracySec|Also|Alias)$/;
/** A job has one command and one schedule, which replace the first line with each of these keys. */
const copied = /^(?:ExecStart|OnCalendar)$/;

/** What a key does that two copied lines wouldn't. The first row that matches applies. */
const effects: readonly (readonly [keys: RegExp, effect: string])[] = [
  [/^(?:User|Group|DynamicUser|SupplementaryGroups|UMask)$/, 'the user'],
  [/^(?:Environment|EnvironmentFile|\w*Credential\w*|\w+Directory)$/, 'the environment'],
  [/^(?:Condition|Assert|ExecCondition)/, 'conditions'],
  [/^Exec/, 'further commands'],
  [
    /^(?:Private|Protect|Restrict|SystemCall|Capability|Ambient|NoNew|Lock|MemoryDeny|Read(?:Only|Write)|Inaccessible|IPAddress|Device|Bind\w*Paths)/,
    'the sandbox',
  ],
  [/^(?:Nice|CPU|IO|Memory|Tasks|Limit|OOM|Timeout|RuntimeMax|Slice)/, 'limits and priorities'],
  [/^(?:After|Before|Requires|Requisite|Wants|BindsTo|PartOf|Conflicts|OnFailure|OnSuccess)/, 'links to other units'],
  [/^(?:On\w+|Persistent|Random|FixedRandom|WakeSystem)/, 'timing'],
  [/./, 'other settings'],
];

/** Returns the keys of a unit that a job with its OnCalendar and its ExecStart would lose, grouped by their effect. */
function describeLosses(lines: readonly string[]): string {
  const keys = lines.flatMap((line) => /^([A-Z]\w*)\s*=/.exec(line)?.[1] ?? []);
  const isLost = (key: string, at: number): boolean =>
    copied.test(key) ? keys.indexOf(key) < at : !harmless.test(key);
  const groups = new Map<string, readonly string[]>();
  for (const key of new Set(keys.filter(isLost))) {
    const [, effect = ''] = effects.find(([pattern]) => pattern.test(key)) ?? [];
    groups.set(effect, [...(groups.get(effect) ?? []), key]);
  }
  return [...groups].map(([effect, names]) => `${effect} (${names.join(', ')})`).join(', ');
}

/** Continues the sentence "… is not a crontab, but". */
export function adviseOnUnit(lines: readonly string[]): string {
  const losses = describeLosses(lines);
  const sentences = [
    "a unit of systemd, which can't be imported",
    losses !== '' && `A job with only its OnCalendar and ExecStart would lose ${losses}`,
    !lines.includes('[Service]') &&
      'Its service may set a user, a sandbox or conditions, which a job with its OnCalendar would lose: to list them, import the service too',
    'To keep the timer, and be notified if it fails, see docs/migrate/from-systemd-timers.md',
  ];
  return sentences.filter((sentence) => sentence !== false).join('. ');
}
