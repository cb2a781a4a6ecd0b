import type { ProcessorName } from '../../src/state/jobs/executors.ts';
import { createFilesProcessor, createLogProcessor, createSyslogProcessor, type WriteBlock } from './logs.ts';
import {
  createElasticsearchProcessor,
  createEmailProcessor,
  createFluentProcessor,
  createSlackProcessor,
  type SendingOptions,
} from './sending.ts';
import type { Processor } from './types.ts';
import { createWebhookProcessor } from './webhook.ts';

export interface ProcessorsOptions extends SendingOptions {
  readonly stdout: WriteBlock;
  readonly stderr: WriteBlock;
}

/** All built-in processors, by the name that jobs use. */
export function createProcessors(options: ProcessorsOptions): ReadonlyMap<string, Processor> {
  const { log, stdout, stderr } = options;
  const processors: Readonly<Record<ProcessorName, Processor>> = {
    elasticsearch: createElasticsearchProcessor(options),
    email: createEmailProcessor(options),
    files: createFilesProcessor(log),
    fluent: createFluentProcessor(options),
    log: createLogProcessor({ log, stdout, stderr }),
    // The node that runs the job uploads the output. See actors/executor/output-archive.ts.
    s3: { process: ({ output }, _, done) => done(output) },
    slack: createSlackProcessor(options),
    syslog: createSyslogProcessor({ log }),
    webhook: createWebhookProcessor(options),
  };
  return new Map(Object.entries(processors));
}
