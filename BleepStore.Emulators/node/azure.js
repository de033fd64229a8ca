// Runs Azurite, Microsoft's Azure Blob Storage emulator, in memory and creates a container.
// usage: node azure.js PORT CONTAINER
'use strict';
const crypto = require('crypto'), http = require('http');
const [port, container] = process.argv.slice(2), account = 'devstoreaccount1';
const key = Buffer.from('Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/K1SZFPTOtr/KBHBeksoGMGw==', 'base64'); // the well-known emulator key

function createContainer() {
  const headers = { 'x-ms-date': new Date().toUTCString(), 'x-ms-version': '2021-08-06' }, path = `/${account}/${container}`;
  const signed = ['PUT', ...Array(11).fill(''), ...Object.entries(headers).map(([name, value]) => `${name}:${value}`), `/${account}${path}`, 'restype:container'].join('\n');
  headers.authorization = `SharedKey ${account}:${crypto.createHmac('sha256', key).update(signed, 'utf8').digest('base64')}`;
  headers['content-length'] = 0;
  http.request({ host: '127.0.0.1', port, method: 'PUT', path: path + '?restype=container', headers }, answer => {
    answer.resume();
    console.log(answer.statusCode === 201 ? `Azure Blob Storage on http://127.0.0.1:${port}/${account}, with the container ${container}` : `Failed to create the container: HTTP ${answer.statusCode}`);
  }).on('error', () => setTimeout(createContainer, 100)).end();
}

process.argv = [...process.argv.slice(0, 2), '--blobHost', '127.0.0.1', '--blobPort', port, '--inMemoryPersistence', '--silent', '--skipApiVersionCheck', '--disableTelemetry'];
require('azurite/dist/src/blob/main.js');
createContainer();
