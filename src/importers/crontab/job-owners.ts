import { InputError } from '../../encoding/input-text.ts';
import { InvalidValue, listOf, objectOf, optional, readJson, text, type ValueOf } from '../../encoding/json-schema.ts';
import { YamlFault, YamlText } from '../../encoding/yaml.ts';

const ruleSchema = objectOf({
  owner: text,
  host: optional(text),
  user: optional(text),
  crontab: optional(text),
  command: optional(text),
});

/** Assigns an owner to the jobs of crontab lines that match all conditions. `*` in a condition matches any text. */
export type OwnerRule = ValueOf<typeof ruleSchema>;

/** The properties of a crontab line that determine who owns its job. */
interface OwnedLine {
  readonly host: string;
  readonly user: string;
  /** Path of the crontab, or the user that it belongs to. */
  readonly source: string;
  readonly command: string;
}

/** Returns the owner in the first rule that matches the line. Undefined if none does. */
export const ownerByRules = (line: OwnedLine, rules: readonly OwnerRule[]): string | undefined =>
  rules.find(
    ({ host, user, crontab, command }) =>
      matches(host, line.host) &&
      matches(user, line.user) &&
      matches(crontab, line.source) &&
      matches(command === undefined ? undefined : `*${command}*`, line.command),
  )?.owner;

/**
 * Returns the owner of an imported job if no rule matches. `mailTo`: the value of MAILTO, or an empty string. The owner is
 * the first recipient in MAILTO, or else the user who runs the line. Only the part of an email address before the `@` is
 * used, so that `ann@example.com` and the user `ann` are the same owner. `MAILTO=root` is the default on Red Hat, so it is
 * ignored.
 */
export function defaultOwner({ user }: Pick<OwnedLine, 'user'>, mailTo: string): string {
  const [recipient = ''] = mailTo.split(',').map((address) => address.trim().replace(/@.*/, ''));
  return recipient === '' || recipient === 'root' ? user : recipient;
}

function matches(pattern: string | undefined, value: string): boolean {
  if (pattern === undefined) return true;
  // The parts between the wildcards must occur in this order. A regular expression could need too much time.
  const [first = '', ...others] = pattern.split('*');
  const last = others.pop();
  if (last === undefined) return value === pattern;
  if (!value.startsWith(first)) return false;
  let at = first.length;
  for (const part of others) {
    const found = value.indexOf(part, at);
    if (found < 0) return false;
    at = found + part.length;
  }
  return value.length - last.length >= at && value.endsWith(last);
}

/** Reads a YAML file with a list of rules. Throws an `InputError` if it is invalid. */
export function readOwnerRules(yaml: string): readonly OwnerRule[] {
  try {
    const parsed = new YamlText(yaml);
    return parsed.documents.flatMap((document) =>
      readJson(listOf(ruleSchema), parsed.read(document.contents, { member: () => 'text' }), 'rules'),
    );
  } catch (error) {
    const example = 'expected a list of rules, such as "- {owner: billing, command: /srv/billing}"';
    if (error instanceof YamlFault) throw new InputError(`line ${error.line}: ${error.message}; ${example}`);
    if (error instanceof InvalidValue) throw new InputError(`${error.message}; ${example}`);
    throw error;
  }
}
