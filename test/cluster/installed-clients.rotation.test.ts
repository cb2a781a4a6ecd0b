import { describe, it, onTestFinished } from 'vitest';
import { withNode } from '../support/processes/node-process.ts';
import { repository } from '../support/repository/source-tree.ts';
import { Brokers, needsBrokers } from './support/broker-clients.ts';

/**
 * The command line of a running installation, such as `docker exec -i carillon carillon`. `npm run package:try` and
 * `npm run campaign docker` set it, and start this file in the network of their node. Without it, the clone is tested.
 */
const installed = process.env.INSTALLED_CARILLON;

describe('an installation', { ...needsBrokers, timeout: 600_000 }, () => {
  it('sends messages to NATS and RabbitMQ, and loads the other clients', async () => {
    const brokers = await Brokers.start();
    onTestFinished(() => brokers.stop());
    if (installed !== undefined) return brokers.expectClientsToWork(installed);
    await withNode({}, (node) =>
      brokers.expectClientsToWork(`CARILLON_API=${node.url} '${repository}/bin/carillon.cjs'`),
    );
  });
});
