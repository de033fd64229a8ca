# yaml-language-server: $schema=https://raw.githubusercontent.com/Azure/azure-dev/main/schemas/v1.0/azure.yaml.json
# `azd up` deploys BleepStore.AppHost to Azure Container Apps. See docs/deploy/azure.md.
name: bleepstore
services:
  app:
    language: dotnet
    project: ./BleepStore.AppHost/BleepStore.AppHost.csproj
    host: containerapp
