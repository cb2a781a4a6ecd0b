/**
 * The exit code of an imported line whose condition is false. Programs hardly use it: it lies between the codes for
 * signals and those of systemd, and is no negative error number.
 */
export const falseConditionCode = 198;

export const conditionStart = /^\s*(?:! )?(?:(?:\/usr)?\/bin\/)?(?:(?<test>test|\[\[?)|command\s+-v|which|type|hash)\s/;

/** `test` exits with 1 if its expression is false, and with more if it is invalid. For a missing program, shells differ. */
export function guardedCondition(condition: string): string {
  const isTest = conditionStart.exec(condition)?.groups?.test !== undefined;
  const code = isTest ? `$(($? == 1 ? ${falseConditionCode} : $?))` : falseConditionCode;
  return condition.replace(/\S.*\S/s, (text) => `{ ${text} || exit ${code}; }`);
}

const guard = new RegExp(
  String.raw`\{ ((?:(?!\{ ).){1,1000}?) \|\| exit (?:${falseConditionCode}|\$\(\(\$\? == 1 \? ${falseConditionCode} : \$\?\)\)); \}`,
  'g',
);

/** Undoes `guardedCondition`, so that the command reads as in its crontab. */
export const withoutGuards = (command: string): string => command.replace(guard, '$1');
