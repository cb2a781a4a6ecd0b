import { getParamVariableName } from '../../state/jobs/params.ts';
import { shellQuoted } from '../crontab/foreign-bytes.ts';
import { Refusal } from '../tracked-value.ts';
import type { JobOption } from './options.ts';
import { shellContexts } from './shell-contexts.ts';

/** A word of a command as Rundeck splits it. Only quotes at the start of a word group it. */
interface Word {
  readonly written: string;
  /** Without the quotes. */
  readonly text: string;
}

const wordPattern = /(?:"(?:[^"]|"")*(?:"|$)[^\s"]*)+|(?:'(?:[^']|'')*(?:'|$)[^\s']*)+|\S+/g;

function wordOf(written: string): Word {
  const [quote] = /^['"]/.exec(written) ?? [];
  if (quote === undefined) return { written, text: written };
  const parts = new RegExp(`${quote}((?:[^${quote}]|${quote}${quote})*)${quote}?`, 'g');
  return { written, text: written.replace(parts, (_, inner: string) => inner.replaceAll(quote + quote, quote)) };
}

const groups = 'option|unquotedoption|secureOption|node|job|execution|globals|data|export|result|file|config|step';
const reference = new RegExp(`\\$\\{((?:\\d+:)?(?:${groups})\\*?\\.[^\\s}]+)\\}`);
const scriptToken = new RegExp(`@((?:\\d+:)?(?:${groups})\\*?\\.[^\\s@]+)@`, 'g');
/** Rundeck treats any text without spaces between two `@` in a script as a token. An empty token stands for `@`. */
const anyToken = /@([^\s@]*)@/g;
const knownToken = new RegExp(`^${scriptToken.source}$`);

export const hasReference = (text: string): boolean => reference.test(text);

/** Quotes a text for the shell, unless this isn't necessary. */
export const literal = (text: string): string => (/^[\w./:=,@%+~-]*$/.test(text) ? text : shellQuoted(text));

/** The name of the environment variable in which Rundeck passes a value such as `option.db`. */
const variableOf = (key: string): string => `RD_${key.toUpperCase().replace(/\W/g, '_')}`;

const onlyInRundeck = (what: string): Refusal =>
  new Refusal(`it uses ${what}, which only Rundeck sets: replace it, for example with an option`);

/** Rundeck passes such a token on as it is, which its author can't have meant. */
function refuseScriptToken(command: string): void {
  const [found] = command.matchAll(scriptToken);
  if (found !== undefined)
    throw new Refusal(`a command contains ${found[0]}, which Rundeck only replaces in scripts: write \${${found[1]}}`);
}

const knownReference = new RegExp(`^${reference.source}$`);

/** In a command step, Rundeck 5.2 and later remove unknown references, even `${HOME}`. Rundeck 5.0 keeps them. */
export function refuseUnknownReference(command: string): void {
  const found = command.match(/\$\{[^\s}]+\}/g)?.find((one) => !knownReference.test(one));
  if (found !== undefined)
    throw new Refusal(
      `a command contains ${found}, which newer releases of Rundeck do not pass to the shell: write the variable without braces, or make it a script step`,
    );
}

/** A value in these places would become part of the code of another program. */
const beforeCode =
  /(?:^|[\s/])(?:eval|(?:(?:ba|da|k|z)?sh|su|python[\d.]*|perl|ruby|node)\s(?:[^;|&]*\s)?-\w*[ce])\s+$/;

/**
 * The values that Rundeck passes to the steps of a job. Steps get them in the same environment variables as in Rundeck.
 * References are replaced with these variables, so a value never becomes part of a command.
 */
export class Variables {
  readonly #options: readonly JobOption[];
  readonly #constants: ReadonlyMap<string, string>;

  /** `constants`: the values that are known during the import, by keys such as `job.name`. */
  constructor(options: readonly JobOption[], constants: ReadonlyMap<string, string>) {
    this.#options = options;
    this.#constants = constants;
  }

  /** Returns the lines that set the variables for `command`. A later step gets the options from the one before it. */
  exports(command: string, isLaterStep: boolean): readonly string[] {
    const unknown = [
      ...command.matchAll(/\bRD_(?:JOB|NODE|EXECUTION|GLOBALS|DATA|EXPORT|RESULT|FILE|SECUREOPTION|RUNDECK)_\w+/g),
    ]
      .map(([name]) => name)
      .find((name) => ![...this.#constants.keys()].some((key) => variableOf(key) === name));
    if (unknown !== undefined) throw onlyInRundeck(unknown);
    const constants = [...this.#constants].filter(([key]) => command.includes(variableOf(key)));
    return [
      ...this.#options.flatMap(({ name, param, declaration, secret }) => {
        if (declaration === null && secret === null) return [];
        const source = isLaterStep && secret === null ? `VALUE_${param.toUpperCase()}` : getParamVariableName(param);
        return [`export ${variableOf(`option.${name}`)}="$${source}"`];
      }),
      ...constants.map(([key, value]) => `export ${variableOf(key)}=${shellQuoted(value)}`),
    ];
  }

  /** Returns the lines that pass the options to the next step. Each value is one line of a file. */
  handOver(): readonly string[] {
    const passed = this.#options.filter(({ declaration }) => declaration !== null);
    if (passed.length === 0) return [];
    const values = passed.map(({ name }) => `$${variableOf(`option.${name}`)}`);
    const lines = passed.map(({ param }, at) => `"${param}=${values[at]}"`);
    return [
      `case "${values.join('')}" in *'\n'*) echo 'a value with several lines cannot be passed to the next step'; exit 1 ;; esac`,
      `printf '%s\\n' ${lines.join(' ')} >> "$CARILLON_VALUES"`,
    ];
  }

  /** Converts a command. Rundeck quotes each word that contains a reference, and passes the others to a shell. */
  command(text: string): string {
    refuseScriptToken(text);
    const contexts = shellContexts(
      text.replace(wordPattern, (one) => (hasReference(one) ? 'x'.repeat(one.length) : one)),
    );
    return text.replace(wordPattern, (written, at: number) => {
      if (!hasReference(written)) return written;
      const word = wordOf(written);
      if (contexts[at] !== 'plain' || (word.text === written && /['"]/.test(written)))
        throw new Refusal(
          `Rundeck adds its own quotes to ${written}, so its meaning is unclear: put the quotes around the whole word`,
        );
      if (beforeCode.test(text.slice(0, at)))
        throw new Refusal(`the value in ${written} would run as code: use a variable such as $RD_OPTION_NAME there`);
      return this.#word(word.text);
    });
  }

  /** Converts the arguments of a script. Rundeck also quotes those that contain spaces or quotes. */
  arguments(text: string): string {
    refuseScriptToken(text);
    const words = [...text.matchAll(wordPattern)].map(([written]) => wordOf(written).text);
    return words.map((word) => (hasReference(word) || /[\s'"]/.test(word) ? this.#word(word) : word)).join(' ');
  }

  /**
   * Converts a script, in whose text Rundeck replaces tokens such as `@option.db@`. `obstacle`: why the script can't use
   * variables of the shell instead. Null if it can.
   */
  script(text: string, obstacle: string | null): string {
    const contexts = obstacle === null ? shellContexts(text) : [];
    const misplaced = [...text.matchAll(new RegExp(reference, 'g'))].find(
      ({ index }) => contexts[index] === 'plain' || contexts[index] === 'double',
    );
    if (misplaced !== undefined)
      throw new Refusal(
        `its script contains ${misplaced[0]}, which Rundeck only replaces in commands: write @${misplaced[1]}@`,
      );
    return text.replace(anyToken, (token, key: string, at: number) => {
      if (key === '') return '@';
      const context = contexts[at] ?? 'unknown';
      if (context === 'comment') return token;
      if (!knownToken.test(token))
        throw new Refusal(
          `its script contains ${token}, which Rundeck removes as an unknown token: delete it, or write @@ for each @ that must stay`,
        );
      const found = this.#find(key, token);
      if (found === null) return '';
      const advice = `read the environment variable ${variableOf(key)} instead`;
      if (context === 'unknown' || text.charAt(at - 1) === '$')
        throw new Refusal(
          `${token} is ${obstacle ?? 'in a place where the shell may not replace variables'}: ${advice}`,
        );
      const special = { plain: /['"\\$`;&|<>(){}\n]|^[~#]/, double: /["\\$`]/, single: /'/ }[context];
      const code = found.knownValues.find((value) => special.test(value.replace(/\$\{DATE[^}]*\}/g, '')));
      if (code !== undefined)
        throw new Refusal(`Rundeck inserts ${code} for ${token}, and the shell reads it as code: ${advice}`);
      return context === 'single' ? `'"\${${variableOf(key)}}"'` : `\${${variableOf(key)}}`;
    });
  }

  /** Converts a word whose characters all have their literal meaning. */
  #word(text: string): string {
    const parts = text.split(new RegExp(reference, 'g'));
    const isAlone = parts.every((part, at) => at % 2 === 1 || part === '');
    return parts
      .map((part, at) => {
        if (at % 2 === 0) return literal(part);
        const found = this.#find(part, `\${${part}}`);
        if (found === null) return '';
        const name = variableOf(part);
        // In Rundeck, a word that is empty is no argument.
        return isAlone && !found.isRequired ? `\${${name}:+"$${name}"}` : `"\${${name}}"`;
      })
      .join('');
  }

  /** Null for an option that the job doesn't have, which Rundeck replaces with nothing. */
  #find(key: string, written: string): Pick<JobOption, 'knownValues' | 'isRequired'> | null {
    const constant = this.#constants.get(key);
    if (constant !== undefined) return { knownValues: [constant], isRequired: constant !== '' };
    if (!/^option\.[\w.-]+$/.test(key)) throw onlyInRundeck(written);
    const option = this.#options.find(({ name }) => key === `option.${name}`);
    return option === undefined || (option.declaration === null && option.secret === null) ? null : option;
  }
}

/** Whether a command has quotes that matter to a shell, but that Rundeck removes when it splits the command. */
export const hasRemovedQuotes = (command: string): boolean =>
  [...command.matchAll(wordPattern)].some(([written]) => {
    const { text } = wordOf(written);
    // `echo` prints the same for one argument as for its words.
    const words = /^\s*echo\s[^;&|]*$/.test(command) ? text.split(' ') : [text];
    return text !== written && !hasReference(text) && words.some((word) => /[\s'"\\$`;&|<>(){}*?[]|^[#~]/.test(word));
  });
