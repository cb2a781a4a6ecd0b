import { type Command, Option } from 'commander';
import { isJsonObject, type JsonObject, textOf } from '../../encoding/json-object.ts';
import { visible } from '../../encoding/visible-text.ts';
import { clockChangeRules } from '../../schedule/zone-table.ts';
import { catchupWindows } from '../../state/settings/records.ts';
import { type ApiClient, objectIn, withApi } from '../client/api-client.ts';
import { type ApiOptions, addApiOptions } from '../program/shared.ts';
import { CliError, type CliHost } from '../program/types.ts';
import { painter, renderTable } from '../show/table.ts';

/** The time zone comes first, because only the server can check it. If it is refused, nothing has changed yet. */
const settings = [
  {
    option: 'timezone',
    key: 'timezone',
    choices: null,
    about: 'The default time zone of schedules, such as Europe/Berlin',
  },
  {
    option: 'untaggedJobs',
    key: 'untagged_jobs',
    choices: ['all', 'one'],
    about: 'Whether jobs without tags run on `all` nodes or on `one`',
  },
  {
    option: 'clockChange',
    key: 'clock_change',
    choices: [...clockChangeRules].sort(),
    about: 'The `clock_change` of jobs that set none: `once` or `wall_clock`',
  },
  {
    option: 'catchupWindow',
    key: 'catchup_window',
    choices: catchupWindows,
    about: 'How late jobs without `catchup` may start: a `minute` or a `half_interval`',
  },
] as const;

type Setting = (typeof settings)[number];
type SettingOptions = Readonly<Partial<Record<Setting['option'], string>>>;
type SettingChange = readonly [key: Setting['key'], value: string];

const flagOf = ({ key }: Setting): string => `--${key.replace('_', '-')}`;
const request = { path: 'v1/settings', about: 'the settings' } as const;

const settingOptions = (): readonly Option[] =>
  settings.map(
    (setting) => new Option(`${flagOf(setting)} <${setting.choices === null ? 'zone' : 'rule'}>`, setting.about),
  );

export function addSettingsCommand(program: Command, host: CliHost): void {
  const command = program
    .command('settings')
    .description('Show the defaults of the cluster. With options, change them first')
    .usage('[options]');
  for (const option of settingOptions()) command.addOption(option);
  addApiOptions(command).action((options: ApiOptions & SettingOptions) => changeAndShow(options, host));
}

async function changeAndShow(options: ApiOptions & SettingOptions, host: CliHost): Promise<void> {
  const changes = readSettingChanges(options);
  await withApi(options.api, host, async (client) => {
    await changeSettings(client, changes);
    const answer = await client.ask({ method: 'GET', ...request });
    const values = objectIn(answer);
    const rows = settings.map((setting) => [flagOf(setting), textOf(values, setting.key), setting.about]);
    const table = renderTable(['SETTING', 'VALUE', { title: 'MEANING', ifNarrow: 'below' }], rows, painter(host));
    host.output.out(options.json ? `${answer.text}\n` : table + zoneRulesText(values));
  });
}

function zoneRulesText(values: JsonObject): string {
  const rules = values.timezone_rules;
  if (!isJsonObject(rules)) return '';
  return `\n${visible(`Time zone rules: ${textOf(rules, 'version')}, from the server ${textOf(rules, 'server')}`)}\n`;
}

function readSettingChanges(options: SettingOptions): readonly SettingChange[] {
  return settings.flatMap((setting): SettingChange[] => {
    const value = options[setting.option];
    if (value === undefined) return [];
    const choices: readonly string[] | null = setting.choices;
    if (choices === null || choices.includes(value)) return [[setting.key, value]];
    const allowed = choices.map((choice) => `"${choice}"`).join(' or ');
    throw new CliError(`${flagOf(setting)}: "${value}" must be ${allowed}`);
  });
}

/** Each request to the API can only change one setting. */
async function changeSettings(client: ApiClient, changes: readonly SettingChange[]): Promise<void> {
  for (const [key, value] of changes)
    await client.ask({ method: 'PUT', ...request, body: JSON.stringify({ [key]: value }) });
}
