/**
 * Returns the value to store for a secret that was typed or pasted. When users copy a token, they often also copy the
 * line break after it. It is removed, because it would otherwise be sent with the token. Values with several lines,
 * such as SSH keys, aren't changed.
 */
export const secretValueOf = (text: string): string => text.replace(/^([^\r\n]*)[\r\n]+$/, '$1');
