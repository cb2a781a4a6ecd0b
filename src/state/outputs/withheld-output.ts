import { encodeText } from './outputs.ts';

/** Takes the place of an output for all but admins, and for later processors, if a processor plugin has failed. */
export const withheldOutput = (processor: string): Uint8Array =>
  encodeText(`The processor ${processor} has failed, so only admins can read this output, with carillon logs\n`);

/** The gauge with the Unix time at which a plugin has last failed on this server, or 0 if it has worked since. */
export const pluginFailureGauge = (processor: string): string =>
  `processor_plugin_failed_at{processor="${processor.replace(/[^\w.-]/g, '_').slice(0, 50)}"}`;

export const pluginOfGauge = (gauge: string): string | undefined =>
  /^processor_plugin_failed_at\{processor="(.*)"\}$/.exec(gauge)?.[1];
