// Everything that outlives a revision: network, environment, registry, identity, PostgreSQL, Blob Storage, Key Vault.
param location string = resourceGroup().location

@description('The user who runs azd. This user can read and rotate the secrets.')
param userPrincipalId string

@secure()
param accessKey string

@secure()
param secretKey string

@secure()
@minLength(64)
@maxLength(64)
param rootKey string

@description('Set to false before the first deployment if the region has no availability zones.')
param zoneRedundant bool = true

@description('The size of a new PostgreSQL server. Several large regions, such as East US 2 and West US 2, have no v5 sizes.')
param postgresSku string = 'Standard_D2ds_v4'

@description('The standby of a new PostgreSQL server. Several large regions, such as East US and West Europe, reject ZoneRedundant.')
@allowed(['ZoneRedundant', 'SameZone', 'Disabled'])
param postgresHighAvailability string = 'SameZone'

var suffix = uniqueString(resourceGroup().id)
var retentionDays = 14
var roles = {
  acrPull: '7f951dda-4ed3-4680-a7ca-43fe172d538d'
  blobDataContributor: 'ba92f5b4-2d11-453d-a403-e96b0029c9fe'
  secretsOfficer: 'b86a8fe4-44ce-4948-aee5-eccb2c155cd7'
  secretsUser: '4633458b-17de-408a-b874-0445c86b69e6'
}

resource identity 'Microsoft.ManagedIdentity/userAssignedIdentities@2024-11-30' = {
  name: 'bleepstore-${suffix}'
  location: location
}

resource network 'Microsoft.Network/virtualNetworks@2024-05-01' = {
  name: 'vnet-${suffix}'
  location: location
  properties: {
    addressSpace: { addressPrefixes: ['10.40.0.0/16'] }
    subnets: [
      {
        name: 'apps'
        properties: {
          addressPrefix: '10.40.0.0/23'
          delegations: [{ name: 'apps', properties: { serviceName: 'Microsoft.App/environments' } }]
          serviceEndpoints: [{ service: 'Microsoft.Storage' }]
        }
      }
      {
        name: 'database'
        properties: {
          addressPrefix: '10.40.2.0/27'
          delegations: [{ name: 'database', properties: { serviceName: 'Microsoft.DBforPostgreSQL/flexibleServers' } }]
          serviceEndpoints: [{ service: 'Microsoft.Storage' }]
        }
      }
    ]
  }
  resource apps 'subnets' existing = { name: 'apps' }
  resource database 'subnets' existing = { name: 'database' }
}

resource dns 'Microsoft.Network/privateDnsZones@2024-06-01' = {
  name: '${suffix}.private.postgres.database.azure.com'
  location: 'global'
  resource link 'virtualNetworkLinks' = {
    name: 'network'
    location: 'global'
    properties: { registrationEnabled: false, virtualNetwork: { id: network.id } }
    dependsOn: [storage]
  }
}

// The database is created in database-access.bicep, after the administrator.
// An existing server keeps its size and its standby, whatever the parameters are.
@onlyIfNotExists()
resource postgres 'Microsoft.DBforPostgreSQL/flexibleServers@2024-08-01' = {
  name: 'pg-${suffix}'
  location: location
  sku: { name: postgresSku, tier: 'GeneralPurpose' }
  properties: {
    version: '16'
    authConfig: { activeDirectoryAuth: 'Enabled', passwordAuth: 'Disabled', tenantId: tenant().tenantId }
    storage: { storageSizeGB: 64, autoGrow: 'Enabled' }
    backup: { backupRetentionDays: retentionDays }
    highAvailability: { mode: postgresHighAvailability }
    network: { delegatedSubnetResourceId: network::database.id, privateDnsZoneArmResourceId: dns.id, publicNetworkAccess: 'Disabled' }
  }
  dependsOn: [dns::link]
}

// Azure rejects the network rule while any part of the virtual network is updating, so everything else that joins the network depends
// on this account: https://github.com/Azure/azure-rest-api-specs/issues/11143
resource storage 'Microsoft.Storage/storageAccounts@2024-01-01' = {
  name: 'blobs${suffix}'
  location: location
  kind: 'StorageV2'
  sku: { name: zoneRedundant ? 'Standard_ZRS' : 'Standard_LRS' }
  properties: {
    allowSharedKeyAccess: false
    allowBlobPublicAccess: false
    minimumTlsVersion: 'TLS1_2'
    networkAcls: { defaultAction: 'Deny', virtualNetworkRules: [{ id: network::apps.id }] }
  }
  resource service 'blobServices' = {
    name: 'default'
    // A restored database can refer to blobs that were deleted after the restore point.
    properties: {
      deleteRetentionPolicy: { enabled: true, days: retentionDays }
      containerDeleteRetentionPolicy: { enabled: true, days: retentionDays }
    }
    resource container 'containers' = { name: 'blobs' }
  }
}

resource vault 'Microsoft.KeyVault/vaults@2026-02-01' = {
  name: 'kv-${suffix}'
  location: location
  properties: { tenantId: tenant().tenantId, sku: { family: 'A', name: 'standard' }, enableRbacAuthorization: true, enablePurgeProtection: true }
}

// azd generates new values on each workstation. They must not replace the credentials in use or the key that encrypts the store.
@onlyIfNotExists()
resource rootKeySecret 'Microsoft.KeyVault/vaults/secrets@2026-02-01' = {
  parent: vault
  name: 'root-key'
  properties: { value: rootKey }
}

@onlyIfNotExists()
resource accessKeySecret 'Microsoft.KeyVault/vaults/secrets@2026-02-01' = {
  parent: vault
  name: 'access-key'
  properties: { value: accessKey }
}

@onlyIfNotExists()
resource secretKeySecret 'Microsoft.KeyVault/vaults/secrets@2026-02-01' = {
  parent: vault
  name: 'secret-key'
  properties: { value: secretKey }
}

resource registry 'Microsoft.ContainerRegistry/registries@2025-04-01' = {
  name: 'acr${suffix}'
  location: location
  sku: { name: 'Basic' }
}

resource logs 'Microsoft.OperationalInsights/workspaces@2025-02-01' = {
  name: 'logs-${suffix}'
  location: location
  properties: { sku: { name: 'PerGB2018' } }
}

// The name must differ from 'cae-…', the environment of a single-volume deployment. See app.bicep.
resource apps 'Microsoft.App/managedEnvironments@2025-01-01' = {
  name: 'apps-${suffix}'
  location: location
  properties: {
    zoneRedundant: zoneRedundant
    vnetConfiguration: { infrastructureSubnetId: network::apps.id }
    workloadProfiles: [{ name: 'Consumption', workloadProfileType: 'Consumption' }]
    appLogsConfiguration: {
      destination: 'log-analytics'
      logAnalyticsConfiguration: { customerId: logs.properties.customerId, sharedKey: logs.listKeys().primarySharedKey }
    }
  }
  dependsOn: [storage]
  resource dashboard 'dotNetComponents@2024-10-02-preview' = { name: 'aspire-dashboard', properties: { componentType: 'AspireDashboard' } }
}

resource pull 'Microsoft.Authorization/roleAssignments@2022-04-01' = {
  scope: registry
  name: guid(registry.id, identity.id, roles.acrPull)
  properties: {
    principalId: identity.properties.principalId
    principalType: 'ServicePrincipal'
    roleDefinitionId: subscriptionResourceId('Microsoft.Authorization/roleDefinitions', roles.acrPull)
  }
}

resource blobAccess 'Microsoft.Authorization/roleAssignments@2022-04-01' = {
  scope: storage
  name: guid(storage.id, identity.id, roles.blobDataContributor)
  properties: {
    principalId: identity.properties.principalId
    principalType: 'ServicePrincipal'
    roleDefinitionId: subscriptionResourceId('Microsoft.Authorization/roleDefinitions', roles.blobDataContributor)
  }
}

resource secretAccess 'Microsoft.Authorization/roleAssignments@2022-04-01' = {
  scope: vault
  name: guid(vault.id, identity.id, roles.secretsUser)
  properties: {
    principalId: identity.properties.principalId
    principalType: 'ServicePrincipal'
    roleDefinitionId: subscriptionResourceId('Microsoft.Authorization/roleDefinitions', roles.secretsUser)
  }
}

resource operatorAccess 'Microsoft.Authorization/roleAssignments@2022-04-01' = if (!empty(userPrincipalId)) {
  scope: vault
  name: guid(vault.id, userPrincipalId, roles.secretsOfficer)
  properties: {
    principalId: userPrincipalId
    roleDefinitionId: subscriptionResourceId('Microsoft.Authorization/roleDefinitions', roles.secretsOfficer)
  }
}

output AZURE_CONTAINER_REGISTRY_ENDPOINT string = registry.properties.loginServer
output AZURE_CONTAINER_APPS_ENVIRONMENT_DEFAULT_DOMAIN string = apps.properties.defaultDomain
output environmentId string = apps.id
output identityName string = identity.name
output identityClientId string = identity.properties.clientId
output identityPrincipalId string = identity.properties.principalId
output postgresName string = postgres.name
output postgresHost string = postgres.properties.fullyQualifiedDomainName
output blobEndpoint string = storage.properties.primaryEndpoints.blob
output vaultUri string = vault.properties.vaultUri
