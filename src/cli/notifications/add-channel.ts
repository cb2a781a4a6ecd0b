import { visible } from '../../encoding/visible-text.ts';
import { chooseRecipe } from '../../notifications/webhook-recipes.ts';
import { fillRecipe, secretOfChannel } from '../../state/notifications/fill-recipe.ts';
import { isWebhookName } from '../../state/notifications/recipients.ts';
import { objectIn, objectsIn, withApi } from '../client/api-client.ts';
import type { ApiOptions } from '../program/shared.ts';
import { CliError, type CliHost } from '../program/types.ts';
import { readSecretValue } from '../secrets/secrets.ts';

export interface AddOptions extends ApiOptions {
  readonly target?: string;
}

/** As in the web interface, the first channel becomes the default recipient, so that it gets alerts without a second step. */
export async function addChannel(service: string, given: string | undefined, options: AddOptions, host: CliHost) {
  const { api, json, target = '' } = options;
  if (/[@:]/.test(service))
    throw new CliError("this is a recipient, not a service. Use 'carillon alerts default --add RECIPIENT'");
  const recipe = chooseRecipe(service, target);
  if (typeof recipe === 'string') throw new CliError(visible(recipe));
  const name = given ?? recipe.service.toLowerCase().replaceAll(' ', '-');
  if (!isWebhookName(name)) throw new CliError('the name must consist of lower-case letters, digits, - and _');
  const secret = secretOfChannel(name);
  await withApi(api, host, async (client) => {
    const channels = objectsIn(await client.ask({ method: 'GET', path: 'v1/webhooks', about: 'the channels' }));
    if (channels.some((channel) => channel.name === name))
      throw new CliError(`the channel ${name} exists. To replace its URL or key, run: carillon secrets set ${secret}`);
    const secrets = objectsIn(await client.ask({ method: 'GET', path: 'v1/secrets', about: 'the secrets' }));
    if (secrets.some((stored) => stored.name === secret))
      throw new CliError(`the channel would replace the secret ${secret}. Choose another name`);
    if (host.terminal.ask !== null) host.output.error(`${recipe.hint}\n`);
    const value = (await readSecretValue(recipe.secret, host)).trim();
    if (value === '')
      throw new CliError(`${recipe.secret} is missing: type it at the prompt, or pass it on standard input`);
    if (recipe.url === `\${secret}` && !/^https?:\/\/\S+$/.test(value))
      throw new CliError('the URL must begin with https:// or http://');

    const put = (path: string, body: object) =>
      client.ask({ method: 'PUT', path, body: JSON.stringify(body), about: `the channel ${name}` });
    await put(`v1/secrets/${secret}`, { value });
    const answer = await put(`v1/webhooks/${name}`, fillRecipe(recipe, name, target));
    const settings = objectIn(await client.ask({ method: 'GET', path: 'v1/settings', about: 'the settings' }));
    const to = `webhook:${name}`;
    const isFirst = settings.default_recipients.length === 0;
    if (isFirst) await put('v1/settings', { default_recipients: [to] });

    const use = isFirst
      ? 'Jobs without recipients now notify it'
      : `To make it a default recipient: carillon alerts default --add ${to}`;
    host.output.out(
      json ? `${answer.text}\n` : `Added ${to}. ${use}\nTo check that alerts arrive: carillon alerts test ${to}\n`,
    );
  });
}
