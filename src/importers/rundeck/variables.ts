import { getParamVariableName } from '../../state/jobs/params.ts';
import { shellQuoted } from '../crontab/foreign-bytes.ts';
import type { TrackedValue } from '../tracked-value.ts';
import type { JobOption } from './options.ts';
import { shellContexts } from './shell-contexts.ts';

/** A word of a command as Rundeck splits it. Only quotes at the start of a word group it. */
const wordPattern = /(?:"(?:[^"]|"")*(?:"|$)[^\s"]*)+|(?:'(?:[^']|'')*(?:'|$)[^\s']*)+|\S+/g;

function withoutQuotes(written: string): string {
  const [quote] = /^['"]/.exec(written) ?? [];
  if (quote === undefined) return written;
  const parts = new RegExp(`${quote}((?:[^${quote}]|${quote}${quote})*)${quote}?`, 'g');
  return written.replace(parts, (_, inner: string) => inner.replaceAll(quote + quote, quote));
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

/** For a job on several nodes, this value is only known when it runs. */
const nodeKey = 'node.name';

const onlyInRundeck = (what: string): string =>
  `it uses ${what}, which only Rundeck sets: replace it with an option or a command that gives the same value`;

const knownReference = new RegExp(`^${reference.source}$`);

/** In a command step, Rundeck 5.2 and later remove unknown references, even `${HOME}`. Rundeck 5.0 keeps them. */
export function refuseUnknownReferences(step: TrackedValue, command: string): void {
  for (const found of command.match(/\$\{[^\s}]+\}/g)?.filter((one) => !knownReference.test(one)) ?? [])
    step.reject(
      `a command contains ${found}, which newer releases of Rundeck do not pass to the shell: if yours does, write the variable without braces, or make it a script step. Otherwise, delete it`,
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
  readonly #job: TrackedValue;
  readonly #options: readonly JobOption[];
  readonly #constants: ReadonlyMap<string, string>;

  /** `constants`: the values that are known during the import, by keys such as `job.name`. */
  constructor(job: TrackedValue, options: readonly JobOption[], constants: ReadonlyMap<string, string>) {
    this.#job = job;
    this.#options = options;
    this.#constants = constants;
  }

  /** Returns the lines that set the variables for `command`. A later step gets the options from the one before it. */
  exports(command: string, isLaterStep: boolean): readonly string[] {
    const unknown = [
      ...command.matchAll(/\bRD_(?:JOB|NODE|EXECUTION|GLOBALS|DATA|EXPORT|RESULT|FILE|SECUREOPTION|RUNDECK)_\w+/g),
    ]
      .map(([name]) => name)
      .filter((name) => ![...this.#constants.keys(), nodeKey].some((key) => variableOf(key) === name));
    for (const name of unknown) this.#job.reject(onlyInRundeck(name));
    const constants = [...this.#constants].filter(([key]) => command.includes(variableOf(key)));
    return [
      ...this.#options.flatMap(({ name, param, declaration, secret }) => {
        if (declaration === null && secret === null) return [];
        const source = isLaterStep && secret === null ? `VALUE_${param.toUpperCase()}` : getParamVariableName(param);
        return [`export ${variableOf(`option.${name}`)}="$${source}"`];
      }),
      ...constants.map(([key, value]) => `export ${variableOf(key)}=${shellQuoted(value)}`),
      // The ID of an attempt ends with the name of its node.
      ...(!this.#constants.has(nodeKey) && command.includes(variableOf(nodeKey))
        ? [`export ${variableOf(nodeKey)}="\${CARILLON_EXECUTION_ID#*-}"`]
        : []),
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
    this.#refuseScriptTokens(text);
    const contexts = shellContexts(
      text.replace(wordPattern, (one) => (hasReference(one) ? 'x'.repeat(one.length) : one)),
    );
    return text.replace(wordPattern, (written, at: number) => {
      if (!hasReference(written)) return written;
      const word = withoutQuotes(written);
      if (contexts[at] !== 'plain' || (word === written && /['"]/.test(written)))
        this.#job.reject(
          `Rundeck adds its own quotes to ${written}, so yours become part of the value: if they are not meant to, put the quotes around the whole word`,
        );
      this.#refuseCode(text.slice(0, at), written);
      return this.#word(word);
    });
  }

  /** Converts a command that Rundeck starts without a shell. Each word is one argument, even if it is empty. */
  program(text: string): string {
    this.#refuseScriptTokens(text);
    const words = [...text.matchAll(wordPattern)].map(({ 0: written, index }) => {
      if (hasReference(written)) this.#refuseCode(text.slice(0, index), written);
      return this.#word(withoutQuotes(written), true).replace(/^~/, '\\~') || "''";
    });
    return words.join(' ');
  }

  /** Converts the arguments of a script. Rundeck also quotes those that contain spaces or quotes. */
  arguments(text: string): string {
    this.#refuseScriptTokens(text);
    const words = [...text.matchAll(wordPattern)].map(([written]) => withoutQuotes(written));
    return words.map((word) => (hasReference(word) || /[\s'"]/.test(word) ? this.#word(word) : word)).join(' ');
  }

  /**
   * Converts a script, in whose text Rundeck replaces tokens such as `@option.db@`. `obstacle`: why the script can't use
   * variables of the shell instead. Null if it can.
   */
  script(text: string, obstacle: string | null): string {
    const contexts = obstacle === null ? shellContexts(text) : [];
    const misplaced = [...text.matchAll(new RegExp(reference, 'g'))].filter(
      ({ index }) => contexts[index] === 'plain' || contexts[index] === 'double',
    );
    for (const [found, key] of misplaced)
      this.#job.reject(
        `its script contains ${found}, which Rundeck only replaces in commands, so the step fails there: if you mean the value, write @${key}@`,
      );
    const refused = (reason: string): string => {
      this.#job.reject(reason);
      return '';
    };
    return text.replace(anyToken, (token, key: string, at: number) => {
      if (key === '') return '@';
      const context = contexts[at] ?? 'unknown';
      if (context === 'comment') return token;
      if (!knownToken.test(token))
        return refused(
          `its script contains ${token}, which Rundeck removes as an unknown token: delete it. If it is meant to stay, write @@ for each @`,
        );
      const found = this.#find(key, token);
      if (found === null) return '';
      if (context === 'unknown' || text.charAt(at - 1) === '$')
        return refused(
          `${token} is ${obstacle ?? 'in a place where the shell may not replace variables'}: pass \${${key}} in the arguments of the step, and read it from there`,
        );
      const special = { plain: /['"\\$`;&|<>(){}\n]|^[~#]/, double: /["\\$`]/, single: /'/ }[context];
      const code = found.knownValues.find((value) => special.test(value.replace(/\$\{DATE[^}]*\}/g, '')));
      if (code !== undefined)
        return refused(
          `Rundeck inserts ${code} for ${token}, and the shell reads it as code: write the values of the option as plain text without quotes, and use "$${variableOf(key)}" in the script`,
        );
      return context === 'single' ? `'"\${${variableOf(key)}}"'` : `\${${variableOf(key)}}`;
    });
  }

  /** Rundeck passes such a token on as it is, which its author can't have meant. */
  #refuseScriptTokens(command: string): void {
    for (const [found, key] of command.matchAll(scriptToken))
      this.#job.reject(
        `a command contains ${found}, which Rundeck only replaces in scripts: if you mean the value, write \${${key}}`,
      );
  }

  #refuseCode(before: string, word: string): void {
    if (beforeCode.test(before))
      this.#job.reject(`the value in ${word} would run as code: use a variable such as $RD_OPTION_NAME there`);
  }

  /** Converts a word whose characters all have their literal meaning. */
  #word(text: string, keepsEmpty = false): string {
    const parts = text.split(new RegExp(reference, 'g'));
    const isAlone = parts.every((part, at) => at % 2 === 1 || part === '');
    return parts
      .map((part, at) => {
        if (at % 2 === 0) return literal(part);
        const found = this.#find(part, `\${${part}}`);
        if (found === null) return '';
        const name = variableOf(part);
        // In Rundeck, a word that is empty is no argument.
        return isAlone && !found.isRequired && !keepsEmpty ? `\${${name}:+"$${name}"}` : `"\${${name}}"`;
      })
      .join('');
  }

  /** Null for an option that the job doesn't have, which Rundeck replaces with nothing. */
  #find(key: string, written: string): Pick<JobOption, 'knownValues' | 'isRequired'> | null {
    const constant = this.#constants.get(key);
    if (constant !== undefined) return { knownValues: [constant], isRequired: constant !== '' };
    if (key === nodeKey) return { knownValues: [], isRequired: true };
    if (!/^option\.[\w.-]+$/.test(key)) this.#job.reject(onlyInRundeck(written));
    const option = this.#options.find(({ name }) => key === `option.${name}`);
    return option === undefined || (option.declaration === null && option.secret === null) ? null : option;
  }
}

/** Options whose value is a pattern that the program itself matches. */
const beforePattern = /(?:^|\s)(?:-i?(?:name|lname|path|wholename)|--(?:exclude|include)(?:-dir)?)\s+$/;

/** Returns the words with quotes that matter to a shell, but that Rundeck removes when it splits the command. */
export const findRemovedQuotes = (command: string): readonly string[] =>
  [...command.matchAll(wordPattern)].flatMap(({ 0: written, index }) => {
    const text = withoutQuotes(written);
    if (text === written || hasReference(text) || text === '{}') return [];
    // Without its quotes, such a pattern also reaches the program, unless a file in the working directory matches it.
    if (beforePattern.test(command.slice(0, index)) && /^[\p{L}\d_./*?[\]+,:=@%-]+$/u.test(text)) return [];
    // `echo` prints the same for one argument as for its words.
    const words = /^\s*echo\s[^;&|]*$/.test(command) ? text.split(' ') : [text];
    return words.some((word) => /[\s'"\\$`;&|<>(){}*?[]|^[#~]/.test(word)) ? [written] : [];
  });

/** Rundeck splits a command at all white space outside of quotes, and joins the words with spaces. */
export const inOneLine = (command: string): string =>
  command.includes('\n') ? (command.match(wordPattern) ?? []).join(' ') : command;
