/* The format of the keys of https://www.standardwebhooks.com. */

export const KEY_PREFIX = 'whsec_';
export const MIN_KEY_BYTES = 24;
export const MAX_KEY_BYTES = 64;

export const describeInvalidKey = (name: string): string =>
  `the secret ${name} must be ${KEY_PREFIX} followed by the Base64 of ${MIN_KEY_BYTES} to ${MAX_KEY_BYTES} bytes. To create one: echo "${KEY_PREFIX}$(openssl rand -base64 32)"`;
